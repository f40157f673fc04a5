/**
 * When a problem begins and ends. It lasts as long as the key of its finding. If its sentence changes meanwhile, as
 * when another failure would now stop a group, the new sentence is announced too, and all of them end together.
 */
import type { Finding } from "@coterie/election"
import { findingKey } from "@coterie/election/rules"

import { sentenceOf } from "../../../core/sentencesOf.ts"

/** The result of one check. */
export interface Checked {
  readonly findings: ReadonlyArray<Finding>
  /**
   * Whether a problem that is no longer among `findings` still holds, and is only hidden by another one. It then stays
   * open.
   */
  readonly isHidden?: ((open: Finding) => boolean) | undefined
  /** The source cannot tell now what else holds, so no problem ends. */
  readonly isUnknown?: boolean | undefined
}

/** What is remembered between two checks. */
export interface ProblemMemory {
  /** The problems of the last check. */
  readonly seen: ReadonlyArray<Finding>
  /** The problems that were announced and have not ended, oldest first. */
  readonly open: ReadonlyArray<Finding>
}

export const noProblems: ProblemMemory = { seen: [], open: [] }

/** What one check changes. */
export interface ProblemChanges {
  readonly began: ReadonlyArray<Finding>
  readonly ended: ReadonlyArray<Finding>
  /** The confirmed problems that `status` shows. At least 1 while an unconfirmed problem hides an open one. */
  readonly count: number
  /** A problem awaits its second check. */
  readonly isUnconfirmed: boolean
}

/** Limits the announcements that stay open without being shown, because an engine's error text may differ each time. */
const hiddenMax = 100

const keysOf = (findings: ReadonlyArray<Finding>) => new Set(findings.map(findingKey))

const textOf = (finding: Finding): string => findingKey(finding) + sentenceOf(finding)

const textsOf = (findings: ReadonlyArray<Finding>) => new Set(findings.map(textOf))

/**
 * A problem begins when two consecutive checks find it, so that a leader transfer raises no alarm. Notes are ignored.
 * The problems whose keys are `inherited` don't end.
 */
export const applyCheck = (
  { open, seen }: ProblemMemory,
  { findings, isHidden = () => false, isUnknown = false }: Checked,
  inherited: ReadonlySet<string> = new Set()
): readonly [ProblemMemory, ProblemChanges] => {
  const problems = findings.filter(({ level }) => level !== "note")
  const lasting = keysOf(problems)
  const known = keysOf(open)
  const seenKeys = keysOf(seen)
  const shown = textsOf(problems)
  const announced = textsOf(open)
  const seenTexts = textsOf(seen)
  const fresh = problems.filter((one) => !announced.has(textOf(one)))
  const began = fresh.filter((one) =>
    known.has(findingKey(one)) ? seenTexts.has(textOf(one)) : seenKeys.has(findingKey(one))
  )
  const current = [...open.filter((one) => shown.has(textOf(one))), ...began]
  const replaced = open.filter((one) => !current.includes(one))
  const isCovered = (one: Finding) => lasting.has(findingKey(one)) || isHidden(one)
  const undecided = replaced.filter((one) => !isCovered(one) && (isUnknown || inherited.has(findingKey(one))))
  const hidden = replaced.filter((one) => isCovered(one) || undecided.includes(one)).slice(-hiddenMax)
  const confirmed = problems.filter((one) => known.has(findingKey(one)) || began.includes(one))
  return [
    { seen: problems, open: [...hidden, ...current] },
    {
      began,
      ended: replaced.filter((one) => !hidden.includes(one)),
      count: Math.max(confirmed.length + keysOf(undecided).size, Math.min(1, problems.length, hidden.length)),
      isUnconfirmed: fresh.length > began.length
    }
  ]
}

/** The problems that were open when the agents' term changed, and that the new leader has not found yet. */
export interface Inheritance {
  /** Undefined while the agents have no leader. */
  readonly term: number | undefined
  readonly untilMillis: number
  readonly keys: ReadonlySet<string>
  /** The keys that the last check of this term has found. */
  readonly found: ReadonlySet<string>
}

export const noInheritance: Inheritance = { term: undefined, untilMillis: 0, keys: new Set(), found: new Set() }

/** Exceeds the longest time for which a leader must watch a fault before it reports it. */
const inheritedMillis = 75_000

/**
 * A new leader begins with an empty memory, so its first checks miss problems that still hold. An inherited problem can
 * end once two consecutive checks have found it, since the first may still show the last leader's findings.
 */
export const inherit = (
  before: Inheritance,
  { open }: ProblemMemory,
  { findings }: Checked,
  { nowMillis, term }: { readonly term: number | undefined; readonly nowMillis: number }
): Inheritance => {
  const found = keysOf(findings)
  if (term === undefined || term !== before.term)
    return { term, untilMillis: nowMillis + inheritedMillis, keys: keysOf(open), found }
  const keys =
    nowMillis < before.untilMillis ? before.keys.difference(found.intersection(before.found)) : new Set<string>()
  return { ...before, keys, found }
}
