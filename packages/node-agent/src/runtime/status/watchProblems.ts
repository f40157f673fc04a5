/** Watches every source of problems, so that logs, events and metrics report what `coterie status` would. */
import { Duration, Effect, Metric, Schedule } from "effect"

import { CurrentConfig } from "../CurrentConfig.ts"
import { EventLog } from "../events/EventLog.ts"
import {
  diagnosisOf,
  applyDiagnosis,
  noProblems,
  type ProblemChanges,
  type Diagnosis
} from "./core/problemChanges.ts"
import { Status } from "./Status.ts"

const problemCount = Metric.gauge("troubles", {
  description: "Persistent problems that `coterie status` reports"
})

/** Watches until the scope closes. */
export const watchProblems = Effect.gen(function* () {
  const sources = yield* (yield* Status).sources
  const events = yield* EventLog
  const interval = Duration.times((yield* CurrentConfig).membership.interval, 3)
  const counts = sources.map(() => 0)
  for (const [index, source] of sources.entries()) {
    let memory = noProblems
    const report = Effect.fnUntraced(function* (diagnosis: Diagnosis) {
      const [next, changes] = applyDiagnosis(memory, diagnosis)
      memory = next
      counts[index] = changes.count
      yield* recordChanges(events, changes)
      yield* Metric.update(
        problemCount,
        counts.reduce((sum, count) => sum + count, 0)
      )
      return changes.isUnconfirmed
    })
    const poll = Effect.flatMap(source.read, ({ problems }) => report(diagnosisOf(problems)))
    yield* Effect.forkScoped(source.watch?.(report) ?? Effect.repeat(poll, Schedule.spaced(interval)))
  }
})

const recordChanges = Effect.fnUntraced(function* (
  events: EventLog["Service"],
  { began, ended }: ProblemChanges
) {
  for (const problem of began) {
    yield* Effect.logWarning(problem, { event: "trouble.began" })
    yield* events.record({ _tag: "notice", notice: "TroubleBegan", reason: problem })
  }
  for (const problem of ended) {
    yield* Effect.logInfo("a problem is resolved", { event: "trouble.ended", trouble: problem })
    yield* events.record({ _tag: "notice", notice: "TroubleEnded", reason: `over: ${problem}` })
  }
})
