/** Decides which findings an operator sees, and at which level. */
import { requireKnown } from "@coterie/membership/internal/core/unknownAmong"

import type { Finding } from "../../../EngineReading.ts"

/** What the resolver may know beside the findings. */
export interface ResolveOptions {
  /** For how many ms the finding has lasted. Default 0: one reading cannot tell. */
  readonly ageOf?: ((finding: Finding) => number) | undefined
  /** The codes that the operator accepts. `CODE:SOURCE` accepts only the findings with that `source`. */
  readonly muted?: ReadonlyArray<string> | undefined
}

/** The findings that `resolve` returns. Both lists have the worst first. */
export interface Resolved {
  readonly findings: ReadonlyArray<Finding>
  readonly muted: ReadonlyArray<Finding>
}

/** Identifies a finding from one reading to the next. */
export const findingKey = ({ code, members, subject }: Finding): string =>
  JSON.stringify([code, members.toSorted(), subject])

/**
 * A finding that must last is a note until it has. From then on it has its own level, and a note becomes a problem or
 * an outage.
 */
export const afterLasting = (finding: Finding, ageMillis: number): Finding => {
  if (finding.problemAfterMillis === undefined) return finding
  if (ageMillis < finding.problemAfterMillis)
    return { ...finding, level: "note", ...(finding.level === "outage" && { becomesOutage: true }) }
  if (finding.level !== "note") return finding
  return { ...finding, level: finding.becomesOutage === true ? "outage" : "problem" }
}

/**
 * Escalates notes that have lasted long enough, merges equal findings, applies muting, and drops findings that another
 * one explains. A muted finding explains nothing.
 */
export const resolve = (all: ReadonlyArray<Finding>, options: ResolveOptions = {}): Resolved => {
  requireKnown("resolve", ["ageOf", "muted"], options)
  const { ageOf = () => 0, muted = [] } = options
  const distinct = firstOfEach(
    all
      .map((finding) => (finding.level === "note" ? afterLasting(finding, ageOf(finding)) : finding))
      .toSorted((a, b) => rankOf(a) - rankOf(b))
  )
  const isMuted = ({ code, source }: Finding) =>
    muted.includes(code) || (source !== undefined && muted.includes(`${code}:${source}`))
  return {
    findings: withoutConsequences(distinct.filter((finding) => !isMuted(finding))).map(finished),
    muted: distinct.filter(isMuted).map(finished)
  }
}

const rankOf = ({ level }: Finding): number => ["outage", "problem", "note"].indexOf(level)

/** Engines without rules give no `subject`, so their findings may differ although their keys are equal. */
const firstOfEach = (findings: ReadonlyArray<Finding>): ReadonlyArray<Finding> =>
  [
    ...Map.groupBy(findings, (finding) => (finding.explains === undefined ? finding : findingKey(finding))).values()
  ].flatMap((same) => same.slice(0, 1))

/**
 * A finding goes only if one that stays explains it, directly or not. So of findings that explain each other, the first
 * stays.
 */
const withoutConsequences = (findings: ReadonlyArray<Finding>): ReadonlyArray<Finding> => {
  const byCode = Map.groupBy(findings, ({ code }) => code)
  const effectsOf = (cause: Finding) =>
    consequencesOf(cause)
      .flatMap((code) => byCode.get(code) ?? [])
      .filter((effect) => effect !== cause && explains(cause, effect))
  const explained = new Set(findings.flatMap(effectsOf))
  const kept = new Set<Finding>()
  const covered = new Set<Finding>()
  const cover = (finding: Finding): void => {
    if (covered.has(finding)) return
    covered.add(finding)
    effectsOf(finding).forEach(cover)
  }
  for (const finding of [...findings.filter((one) => !explained.has(one)), ...findings]) {
    if (!covered.has(finding)) kept.add(finding)
    cover(finding)
  }
  return findings.filter((finding) => kept.has(finding))
}

const ofReplicas = ["copy.cutOff", "copy.behind", "group.twoLeaders"]
const ofUnreachable = ["member.silent", ...ofReplicas]

const consequencesOf = ({ cause, explains, explainsAll = [], level }: Finding): ReadonlyArray<string> => [
  ...(explains ?? (level === "note" ? [] : ofReplicas)),
  ...explainsAll,
  ...(cause === undefined ? [] : ofUnreachable)
]

/** No finding hides a worse one. The exception: a finding that says why a member is unreachable hides that symptom. */
const explains = (cause: Finding, effect: Finding): boolean => {
  // An engine without rules has left out its own consequences already.
  if ((cause.explains ?? cause.explainsAll ?? effect.explains) === undefined) return false
  const explainsUnreachable = cause.cause !== undefined && ofUnreachable.includes(effect.code)
  if (!explainsUnreachable && rankOf(cause) > rankOf(effect)) return false
  return (
    cause.explainsAll?.includes(effect.code) === true ||
    (effect.members.every((member) => cause.members.includes(member)) &&
      (explainsUnreachable || (cause.subject ?? effect.subject) === (effect.subject ?? cause.subject)))
  )
}

const finished = ({
  explains: _explains,
  explainsAll: _explainsAll,
  becomesOutage: _becomesOutage,
  ...finding
}: Finding): Finding => finding
