/** What the agents' leader does about the slots by itself. */
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import {
  ElectionGate,
  MigrationDispatcher,
  Placement,
  type PlacementUnavailable,
  type PlannedMove,
  type SweepAction
} from "@coterie/rebalancer"
import { Cause, Context, type Duration, Effect, Exit, Semaphore, type SubscriptionRef } from "effect"

import type { SlotMover } from "../../../engines/valkey/driver/valkey.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { balanceLoop, sweepRefusal } from "../../rebalancer/balance/balanceLoop.ts"
import type { SlotsConfig } from "../config.ts"
import type { Assumptions } from "../core/assumptions.ts"
import { afterFailure, moveSlots } from "./moveSlots.ts"
import type { OrderedPlacement } from "./orderedPlacement.ts"
import type { SlotProblems } from "./slotProblems.ts"

interface LoopParts {
  readonly settings: SubscriptionRef.SubscriptionRef<SlotsConfig["rebalancer"]>
  readonly gate: ElectionGate["Service"]
  readonly mover: SlotMover["Service"]
  readonly placement: OrderedPlacement
  readonly problems: SlotProblems
  /** Plans without moving. */
  readonly plan: Effect.Effect<unknown, PlacementUnavailable>
}

/** Runs whenever this agent leads, until the scope closes. */
export const startSlotLoop = Effect.fnUntraced(function* (parts: LoopParts) {
  const { mover, plan, problems, settings } = parts
  const agents = yield* AgentElection
  const overrides = yield* Overrides
  const advise = plan.pipe(
    Effect.tapError(({ message }) => Effect.sync(() => problems.notePlanning(message))),
    Effect.map(() => problems.notePlanning(undefined))
  )
  const act = Effect.fnUntraced(function* (interval: Duration.Duration, reloaded: Effect.Effect<unknown>) {
    const moving = yield* Semaphore.make(1)
    const sweeps = moveSlots({
      overrides: overrides.changes,
      interval,
      ports: portsOf(parts, moving, sweepRefusal(settings, agents)),
      watch: ({ action }) => problems.notePlanning(problemIn(action)),
      watchPlan: problems.notePlan,
      isStuck: Effect.map(mover.problem, (problem) => problem?.isStuck === true),
      hurry: mover.hurry,
      retries: problems.retries
    })
    yield* Effect.raceFirst(sweeps, Effect.andThen(reloaded, moving.take(1)))
  })
  yield* onAnyLeader(
    agents.whileLeading(
      Effect.raceFirst(balanceLoop(settings, { advise, retryAfter: afterFailure, act }), problems.watch).pipe(
        Effect.onExit((exit) =>
          Effect.sync(() => problems.notePlanning(Exit.isFailure(exit) ? breakdown(exit.cause) : undefined))
        )
      )
    )
  )
})

/**
 * A sweep dispatches right after it has read, so its moves have the assumptions of the last reading. `moving` is held
 * while slots move.
 */
const portsOf = (
  { gate, mover, placement }: LoopParts,
  moving: Semaphore.Semaphore,
  refusal: Effect.Effect<string | undefined>
) => {
  let planned: Assumptions | undefined
  const read = Effect.map(placement.read, ({ assumed, snapshot }) => {
    // Unlike an operator's `rebalance apply`, automatic balancing ends with any pause.
    planned = { ...assumed, isPaused: false }
    return snapshot
  })
  const stillWanted = (assumed: Assumptions) =>
    Effect.zipWith(placement.stillWanted(assumed), refusal, (isWanted, refused) =>
      refused === undefined ? isWanted : () => false
    )
  const dispatchAll = (moves: ReadonlyArray<PlannedMove>) =>
    planned === undefined
      ? Effect.die("moves without a reading")
      : moving.withPermits(1)(mover.move(moves, stillWanted(planned)))
  return Context.make(ElectionGate, gate).pipe(
    Context.add(Placement, { read }),
    Context.add(MigrationDispatcher, {
      dispatchAll,
      dispatch: (move) => Effect.flatMap(dispatchAll([move]), ([failure]) => failure ?? Effect.void)
    })
  )
}

/** Returns the reason why a sweep moved nothing, if an operator must act on it. */
const problemIn = (action: SweepAction): string | undefined => {
  if (action._tag === "Dispatched") return undefined
  const { reason } = action
  if (reason._tag === "electing") return reason.group === "valkey" ? reason.detail : undefined
  return reason._tag === "metricsUnavailable" ? reason.detail : undefined
}

/** A defect ends the balancing. Without this, only a log line would show it. */
const breakdown = (cause: Cause.Cause<never>): string | undefined => {
  if (Cause.hasInterruptsOnly(cause)) return undefined
  const defect = Cause.squash(cause)
  return `this agent has stopped balancing: ${defect instanceof Error ? defect.message : String(defect)}`
}
