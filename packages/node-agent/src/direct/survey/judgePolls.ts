/**
 * Diagnoses one or two polls, and decides whether a second one is needed. It is pure, so a recording gets the same
 * verdict as the live cluster.
 */
import { type EngineReading, type Finding, silenceOf } from "@coterie/election"
import { applyRules, findingKey } from "@coterie/election/rules"

import { diagnose, type DiagnoseOptions, type EngineDiagnosis } from "../../engines/core/diagnose.ts"
import { unreadable, unreadableRule } from "../../engines/core/rules/reading.ts"
import type { EngineProblem } from "../../engines/EngineSession.ts"
import type { CheckedGroup } from "./CheckedGroup.ts"
import { checkGroups, type Source } from "./checkGroups.ts"
import { expectationRules } from "./core/expectations.ts"
import type { Poll, Recording } from "./Recording.ts"

interface Seen {
  readonly reading: EngineReading
  readonly groups: ReadonlyArray<CheckedGroup>
  readonly unmeasured: ReadonlyArray<string>
}

export interface Judgement extends Seen {
  readonly diagnosis: EngineDiagnosis
}

/** Where the polls come from, and how to judge them. */
export type JudgeOptions = Source &
  Omit<DiagnoseOptions, "ageOf" | "ifGone"> &
  Pick<Recording, "expected" | "unanswered">

/** Judges the last poll. A note that was pending in the first poll and is still there has lasted. */
export const judgePolls = (polls: readonly [Poll, ...Array<Poll>], options: JudgeOptions): Judgement => {
  const [firstPoll, ...later] = polls
  const first = judgePoll(firstPoll, options)
  if (later.length === 0 && !needsSecondPoll(first.diagnosis)) return first
  // Where a second poll was needed and none could be taken, nothing shows that a pending state has passed.
  const last = see(later.at(-1) ?? firstPoll, options)
  const pending = new Set(first.diagnosis.findings.filter(isPending).map(findingKey))
  return judge(
    last,
    options,
    (finding) =>
      pending.has(findingKey(finding)) &&
      (finding.code !== "copy.behind" || staysBehind(first.reading, last.reading, finding))
  )
}

/** Judges one poll alone, in which nothing has lasted yet. */
export const judgePoll = (poll: Poll, options: JudgeOptions): Judgement =>
  judge(see(poll, options), options, () => false)

/** Whether the verdict rests on states that may pass by themselves. */
export const needsSecondPoll = ({ findings }: EngineDiagnosis): boolean => {
  // What the user expects does not change what the cluster shows.
  const problems = findings.filter((finding) => finding.level !== "note" && !isExpectation(finding))
  return (
    (findings.some(isPending) || problems.some(mayPass)) &&
    problems.every((one) => mayPass(one) || one.code.endsWith(".badLayout"))
  )
}

/** Whether polls by a process that was short of processor time show a problem that its own timeouts may have caused. */
export const mayBeOurFault = (polls: readonly [Poll, ...Array<Poll>], options: JudgeOptions): boolean => {
  const earlier = polls.length > 1 ? judgePoll(polls[0], options).diagnosis.findings.map(findingKey) : []
  const isConfirmed = (finding: Finding) =>
    earlier.includes(findingKey(finding)) &&
    !mayPass(finding) &&
    finding.problemAfterMillis === undefined &&
    finding.code !== unreadableRule.code
  return judgePolls(polls, options).diagnosis.findings.some(
    (finding) =>
      finding.level !== "note" &&
      finding.cause !== "refused" &&
      !finding.code.endsWith(".badLayout") &&
      !isConfirmed(finding)
  )
}

/**
 * Whether a request of this poll has timed out, or its verdict depends on how quickly the members were asked one after
 * another.
 */
export const dependsOnSpeed = (poll: Poll, options: JudgeOptions): boolean => {
  const { diagnosis, reading } = judgePoll(poll, options)
  const { nodes = [], nodesProblem, problem } = poll
  return (
    silenceOf(nodesProblem).cause === "timedOut" ||
    [problem, ...nodes.map((node) => node.problem)].some((one) => one?.kind === "TimedOut") ||
    reading.members.some(({ silence }) => silence?.cause === "timedOut") ||
    diagnosis.findings.some(({ cause, code }) => cause === "timedOut" || codesOfSlowness.test(code))
  )
}

/** Findings that a late response can cause, although they name no timeout as their cause. */
const codesOfSlowness = /^(copy\.behind|nats\.noList|\w+\.(linkDown|wrongAddress))$/

/** What an election or a transfer looks like while it lasts. */
const passingCodes = new Set(["group.noLeader", "group.twoLeaders", "group.unknown", "copy.cutOff"])

/** An answer may also be late only because this machine is busy. */
const mayPass = ({ cause, code }: Finding): boolean => passingCodes.has(code) || cause === "timedOut"

/** A state that an agent tolerates only this long usually passes before the second poll. */
const briefMillis = 30_000

/**
 * An agent gives a member time to start and to catch up. One `check` cannot wait that long, and must not say ok
 * meanwhile.
 */
const isPending = ({ cause, code, level, problemAfterMillis = Infinity }: Finding): boolean =>
  level === "note" && (code === "copy.behind" || cause !== undefined || problemAfterMillis <= briefMillis)

/** A member that is behind with other groups than before has moved on. */
const staysBehind = (before: EngineReading, now: EngineReading, { members }: Finding): boolean => {
  const behindIn = ({ groups }: EngineReading) =>
    groups
      .filter(({ copies }) => copies.some(({ member, state }) => state === "behind" && members.includes(member)))
      .map(({ kind, name }) => `${kind} ${name}`)
  const earlier = new Set(behindIn(before))
  return behindIn(now).some((group) => earlier.has(group))
}

const judge = (seen: Seen, options: JudgeOptions, hasLasted: (finding: Finding) => boolean): Judgement => {
  const { expected, unanswered = [] } = options
  const unmet = applyRules(expectationRules, { members: seen.reading.members, expected, unanswered })
  const reading = { ...seen.reading, findings: [...seen.reading.findings, ...unmet] }
  const diagnosis = diagnose(reading, {
    ...options,
    ageOf: (finding) => (hasLasted(finding) ? Infinity : 0),
    ifGone: (member) => `remove ${member} from the cluster`
  })
  const findings = diagnosis.findings.toSorted((a, b) => positionOf(a) - positionOf(b))
  // A stop is judged by the reading alone.
  const stopFindings = [...seen.reading.findings, ...unmet.filter(({ atStop }) => atStop !== undefined)]
  return { ...seen, reading: { ...reading, findings: stopFindings }, diagnosis: { ...diagnosis, findings } }
}

const isExpectation = ({ code }: Finding): boolean => expectationRules.some((rule) => rule.code === code)

/** The first finding is the verdict's reason, and the cluster's own problems say more than an unmet expectation. */
const positionOf = (finding: Finding): number => (finding.level === "note" ? 2 : isExpectation(finding) ? 1 : 0)

const see = ({ nodes, nodesProblem, problem, reading, unreachable }: Poll, source: Source): Seen => {
  const seen =
    nodes === undefined && reading !== undefined
      ? {
          reading,
          groups: [],
          unmeasured: nodesProblem === undefined ? [] : [`the groups' leaders: ${nodesProblem}`]
        }
      : checkGroups(source, nodes ?? [], reading, new Map(unreachable))
  return problem === undefined ? seen : { ...seen, reading: uninspected(seen.reading, problem) }
}

/** The groups alone must give neither an "ok" nor a yes to `--without` where the engine has a reader. */
const uninspected = (reading: EngineReading, { detail }: EngineProblem): EngineReading => {
  const summary = `the health of the members cannot be read: ${detail}`
  return {
    ...reading,
    findings: [...reading.findings, ...unreadable({ level: "outage", summary })]
  }
}
