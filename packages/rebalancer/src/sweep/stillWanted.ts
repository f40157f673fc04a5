/** How sweeps obey operators' drains and pauses, and the end of their leadership. */
import { LeaderLease } from "@coterie/election"
import { Effect, Option } from "effect"

import { nothingDecided } from "../overrides/core/decided.ts"
import { type Decided, Overrides } from "../overrides/Overrides.ts"
import { withDrains } from "../planner/core/model/backlog.ts"
import { onlyEmptying, targetOf } from "./core/steps.ts"
import type { RebalancerOptions } from "./RebalancerOptions.ts"
import { countFailure, dispatching, skip, type SweepOutcome, truncateDetail } from "./sweepSteps.ts"

/** Undefined if they cannot be read. This node's copy would not do: it is empty for a moment after a restart. */
export const readOverrides = Effect.fnUntraced(function* ({
  readTimeout
}: RebalancerOptions): Effect.fn.Return<Pick<Decided, "drained" | "paused"> | undefined> {
  const decisions = yield* Effect.serviceOption(Overrides)
  if (Option.isNone(decisions)) return nothingDecided
  const read = yield* Effect.result(Effect.timeout(decisions.value.read, readTimeout))
  if (read._tag === "Success") return read.success
  yield* countFailure("metrics_snapshot", "No drains and pauses for this sweep", truncateDetail(String(read.failure)))
  return undefined
})

export const overridesUnreadable: SweepOutcome = skip({
  _tag: "metricsUnavailable",
  detail: "the drains and pauses cannot be read"
})

/** A process that was suspended gets here before its work is interrupted. */
const hasLostLease: Effect.Effect<boolean> = Effect.flatMap(Effect.serviceOption(LeaderLease), (lease) =>
  Option.isNone(lease) ? Effect.succeed(false) : Effect.isFailure(lease.value.check)
)

/** Planning takes time, so this checks the lease and the overrides again right before the steps start. */
export const stillWanted = Effect.fnUntraced(function* (
  outcome: SweepOutcome,
  options: RebalancerOptions
): Effect.fn.Return<SweepOutcome> {
  const { action, decided } = outcome
  if (action._tag === "Skipped" || decided === undefined) return outcome
  const overrides = yield* readOverrides(options)
  if (overrides === undefined) return { ...outcome, ...overridesUnreadable }
  if (yield* hasLostLease)
    return { ...outcome, ...skip({ _tag: "nothingToMove", detail: "this node no longer leads" }) }
  const { drained, paused } = overrides
  const snapshot = withDrains(decided.snapshot, drained)
  const hasNewDrain = snapshot.nodes.some((node, index) => node !== decided.snapshot.nodes[index])
  const allowed = (outcome.steps ?? action.moves).filter((step) => {
    const target = targetOf(step)
    // A drop was chosen by the condition of the shard's other nodes.
    return target === undefined ? !hasNewDrain : !drained.includes(target)
  })
  const steps = paused === null ? allowed : onlyEmptying(allowed, snapshot)
  if (steps.length > 0) return { ...outcome, ...dispatching(steps) }
  const detail = paused === null ? "operators drained the targets of all moves" : "operators paused the moves"
  return { ...outcome, ...skip({ _tag: "nothingToMove", detail }) }
})
