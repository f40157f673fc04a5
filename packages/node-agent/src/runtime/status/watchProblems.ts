/** Watches every source of problems, so that logs, events and metrics report what `coterie status` would. */
import type { Finding } from "@coterie/election"
import { findingKey, resolve } from "@coterie/election/rules"
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Metric, Schedule } from "effect"

import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { sentenceOf } from "../../core/sentencesOf.ts"
import { AgentElection } from "../election/AgentElection.ts"
import { EventLog } from "../events/EventLog.ts"
import {
  applyCheck,
  type Checked,
  inherit,
  noInheritance,
  noProblems,
  type ProblemChanges
} from "./core/problemChanges.ts"
import type { FindingSource } from "./FindingSource.ts"
import { Status } from "./Status.ts"

const problemCount = Metric.gauge("troubles", {
  description: "Persistent problems that `coterie status` reports"
})

/** Watches until the scope closes. */
export const watchProblems = Effect.gen(function* () {
  const status = yield* Status
  const sources = yield* status.sources
  const events = yield* EventLog
  const interval = Duration.times((yield* CurrentConfig).membership.interval, 3)
  const { election } = yield* AgentElection
  const counts = sources.map(() => 0)
  for (const [index, source] of sources.entries()) {
    let memory = noProblems
    let inheritance = noInheritance
    const report = Effect.fnUntraced(function* (given: Checked) {
      const checked =
        given.isUnknown === true && source.watch !== undefined ? yield* follow(source, memory.open) : given
      if (source.isFromLeader === true && election !== undefined) {
        const { leader, term } = yield* election.leadership
        const now = { term: leader === undefined ? undefined : term, nowMillis: yield* monotonicMillis }
        inheritance = inherit(inheritance, memory, checked, now)
      }
      const muted = yield* status.mutedCodes
      const [next, changes] = applyCheck(memory, asShown(checked, muted), inheritance.keys)
      memory = next
      counts[index] = changes.count
      yield* recordChanges(events, changes, muted)
      yield* Metric.update(
        problemCount,
        counts.reduce((sum, count) => sum + count, 0)
      )
      return changes.isUnconfirmed
    })
    const poll = Effect.flatMap(source.read, report)
    yield* Effect.forkScoped(source.watch?.(report) ?? Effect.repeat(poll, Schedule.spaced(interval)))
  }
})

/** An agent that no longer leads asks its successor about the problems that it has announced, and about no others. */
const follow = Effect.fnUntraced(function* (
  { read }: FindingSource,
  open: ReadonlyArray<Finding>
): Effect.fn.Return<Checked> {
  if (open.length === 0) return { findings: [] }
  const keys = new Set(open.map(findingKey))
  const { findings, isUnknown } = yield* read
  return { findings: findings.filter((finding) => keys.has(findingKey(finding))), isUnknown }
})

const isMuted = (finding: Finding, muted: ReadonlyArray<string>): boolean =>
  resolve([finding], { muted }).muted.length > 0

/** A problem that another one explains stays open, and one that is muted ends. */
const asShown = ({ findings, isHidden, isUnknown }: Checked, muted: ReadonlyArray<string>): Checked => {
  const holding = new Set(findings.filter(({ level }) => level !== "note").map(findingKey))
  return {
    isUnknown,
    findings: resolve(findings, { muted }).findings,
    isHidden: (open) => !isMuted(open, muted) && (holding.has(findingKey(open)) || isHidden?.(open) === true)
  }
}

const recordChanges = Effect.fnUntraced(function* (
  events: EventLog["Service"],
  { began, ended }: ProblemChanges,
  muted: ReadonlyArray<string>
) {
  for (const finding of began) {
    const problem = sentenceOf(finding)
    yield* Effect.logWarning(problem, { event: "trouble.began", code: finding.code })
    yield* events.record({ _tag: "notice", notice: "TroubleBegan", reason: problem })
  }
  for (const finding of ended) {
    const problem = sentenceOf(finding)
    const isOver = !isMuted(finding, muted)
    yield* Effect.logInfo(`a problem is ${isOver ? "resolved" : "muted"}`, {
      event: "trouble.ended",
      code: finding.code,
      trouble: problem
    })
    yield* events.record({
      _tag: "notice",
      notice: "TroubleEnded",
      reason: `${isOver ? "over" : "muted"}: ${problem}`
    })
  }
})
