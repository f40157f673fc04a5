/** What the elected node does about the slots by itself: it only plans in mode `advise`, and moves them in mode `act`. */
import {
  ElectionGate,
  MigrationDispatcher,
  Placement,
  type PlacementUnavailable,
  type PlannedMove,
  type SweepAction
} from "@coterie/rebalancer"
import type { SlotMover } from "@coterie/rebalancer/engine/valkey"
import { Cause, Context, Duration, Effect, Exit, Schedule, Semaphore, Stream, SubscriptionRef } from "effect"

import type { SlotsConfig } from "../config.ts"
import type { Premises } from "../core/premises.ts"
import type { BalanceSurroundings } from "../SlotBalance.ts"
import { afterFailure, moveSlots } from "./moveSlots.ts"
import type { OrderedPlacement } from "./orderedPlacement.ts"
import type { SlotProblems } from "./slotProblems.ts"

/** What the duty works with. */
export interface DutyParts {
  readonly gate: ElectionGate["Service"]
  readonly mover: SlotMover["Service"]
  readonly placement: OrderedPlacement
  readonly problems: SlotProblems
  /** Plans without moving. */
  readonly plan: Effect.Effect<unknown, PlacementUnavailable>
}

/** Runs until it is interrupted. After a reload it begins again, once the slots that are on their way have arrived. */
export const balanceDuty = (parts: DutyParts, surroundings: BalanceSurroundings): Effect.Effect<void> =>
  Effect.gen(function* () {
    const { settings } = surroundings
    const moving = yield* Semaphore.make(1)
    const begun = yield* SubscriptionRef.get(settings)
    const isOutdated = SubscriptionRef.changes(settings).pipe(
      Stream.filter((now) => now !== begun),
      Stream.runHead,
      Effect.andThen(moving.take(1))
    )
    yield* Effect.raceFirst(dutyWith(begun, { ...parts, moving }, surroundings), isOutdated)
  }).pipe(Effect.forever)

/** `moving` is held while slots move. */
type RunningParts = DutyParts & { readonly moving: Semaphore.Semaphore }

const dutyWith = (
  { interval, mode }: SlotsConfig["rebalancer"],
  parts: RunningParts,
  surroundings: BalanceSurroundings
): Effect.Effect<void> => {
  const { mover, plan, problems } = parts
  const { overrides } = surroundings
  const advise = plan.pipe(
    Effect.tapError(({ message }) => Effect.sync(() => problems.notePlanning(message))),
    Effect.retry(Schedule.spaced(Duration.min(interval, afterFailure))),
    Effect.map(() => problems.notePlanning(undefined)),
    Effect.repeat(Schedule.spaced(interval)),
    Effect.ignore
  )
  const act = moveSlots({
    overrides: overrides.changes,
    interval,
    ports: portsOf(parts, surroundings),
    watch: ({ action }) => problems.notePlanning(problemIn(action)),
    watchPlan: problems.notePlan,
    isStuck: Effect.map(mover.problem, (problem) => problem?.isStuck === true),
    hurry: mover.hurry,
    retries: problems.retries
  })
  return Effect.raceFirst(mode === "act" ? act : advise, problems.watch).pipe(
    Effect.onExit((exit) =>
      Effect.sync(() => problems.notePlanning(Exit.isFailure(exit) ? breakdown(exit.cause) : undefined))
    )
  )
}

/** A sweep dispatches right after it has read, so the premises of its moves are those of the last reading. */
const portsOf = (
  { gate, mover, moving, placement }: RunningParts,
  { election, settings }: BalanceSurroundings
) => {
  let planned: Premises | undefined
  const read = Effect.map(placement.read, ({ premises, snapshot }) => {
    // Unlike an operator's `rebalance apply`, the agent's own balance ends with any pause.
    planned = { ...premises, isPaused: false }
    return snapshot
  })
  const stillWanted = Effect.fnUntraced(function* (premises: Premises) {
    const isWanted = yield* placement.stillWanted(premises)
    if ((yield* SubscriptionRef.get(settings)).mode !== "act") return () => false
    // A process that was stopped for a while gets here before it hears that it no longer leads.
    return (yield* election?.isLeader ?? Effect.succeed(true)) ? isWanted : () => false
  })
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

/** Of the reasons to move nothing, those that an operator has to do something about. */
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
