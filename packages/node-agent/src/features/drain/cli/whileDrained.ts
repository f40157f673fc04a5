/** Ends the wait for a drain that was taken back. */
import { Effect } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { describeDecision } from "../describeOverride.ts"
import type { NodeDrainReport, OverridesReport } from "../responses.ts"

/** `read`, which fails once the drain that `begun` reports is over. `steering` asks the agents' leader. */
export const whileDrained = <E, R>(
  begun: NodeDrainReport,
  read: Effect.Effect<NodeDrainReport, E, R>,
  steering: Effect.Effect<OverridesReport, E, R>
): Effect.Effect<NodeDrainReport, E | CliFailure, R> => {
  const { member } = begun
  const ended = (cause: string) =>
    new CliFailure({
      code: exitCode.underWay,
      detail: `the drain ended before ${member} was empty: ${cause}`
    })
  let wasDraining = begun.draining
  return Effect.gen(function* () {
    const report = yield* read
    if (report.decided) return report
    if (!begun.decided) {
      if (wasDraining && !report.draining) return yield* ended("it was undrained, or its agent restarted")
      wasDraining = report.draining
      return report
    }
    // The node's own copy of the decisions may not have the drain yet.
    const confirmed = yield* Effect.orElseSucceed(steering, () => undefined)
    if (confirmed === undefined || confirmed.drained.includes(member)) return report
    const undrained = describeDecision({ _tag: "undrain", node: member })
    // The operator's name may precede the action, and a reason may follow it.
    const entry = confirmed.record.findLast(({ decision }) => ` ${decision.split(": ")[0]}`.endsWith(` ${undrained}`))
    return yield* ended(entry?.decision ?? undrained)
  })
}
