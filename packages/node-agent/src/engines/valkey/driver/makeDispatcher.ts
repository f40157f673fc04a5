/**
 * The mover and the dispatcher port over a cluster, and the gate that holds sweeps back while slots move or the cluster
 * is not settled.
 */
import { monotonicMillis } from "@coterie/membership"
import type { ElectionGate } from "@coterie/rebalancer/internal/ElectionGate"
import {
  DispatchFailed,
  type MigrationDispatcher,
  type PlannedMove
} from "@coterie/rebalancer/internal/MigrationDispatcher"
import { Duration, Effect, type Semaphore } from "effect"

import { checkDrain, drainRefusal } from "./checkDrain.ts"
import { type ClusterView, findOpenSlots } from "./core/clusterView.ts"
import type { SlotMove } from "./core/cutJobs.ts"
import { stepIn } from "./core/migrationSteps.ts"
import { hasEnded } from "./core/replies.ts"
import { toRanges } from "./core/slots.ts"
import { makeJobHistory } from "./jobHistory.ts"
import type { Cluster } from "./makeCluster.ts"
import { makeInspector } from "./makeInspector.ts"
import { countResume } from "./migrationMetrics.ts"
import { moveSlots, type MoveWorld } from "./moveSlots.ts"
import { ClusterUnreachable } from "./readCluster.ts"
import type { SlotMover } from "./SlotMover.ts"
import type { ValkeyCommandFailed } from "./ValkeyClient.ts"
import { rulesOf } from "./ValkeyOptions.ts"

export interface ClusterDispatcher {
  readonly mover: Omit<SlotMover["Service"], "hurry">
  readonly service: Required<Pick<MigrationDispatcher["Service"], "dispatch" | "dispatchAll">>
  readonly gate: ElectionGate["Service"]
}

/** Calls `onMoved` after each run with the slots that moved. Holds `turn` while slots are moving. */
export const makeDispatcher = (
  cluster: Cluster,
  onMoved: (moved: ReadonlyArray<number>) => Effect.Effect<void>,
  turn: Semaphore.Semaphore
): ClusterDispatcher => {
  const { options } = cluster
  let movingSlots = 0
  const countResumes = makeResumeCounter()
  const rules = () => rulesOf(options())
  const history = makeJobHistory(rules)
  const inspect = makeInspector(cluster, countResumes)
  const world = { ...cluster, rules, history, inspect }

  const move: SlotMover["Service"]["move"] = Effect.fn("Valkey.move")((moves, stillWanted) =>
    Effect.acquireUseRelease(
      Effect.sync(() => void (movingSlots += moves.length)),
      () =>
        turn.withPermits(1)(
          moveAll({ ...world, retryTimeoutMillis: Duration.toMillis(options().patience) }, moves, {
            stillWanted,
            onMoved
          })
        ),
      () => Effect.sync(() => void (movingSlots -= moves.length))
    )
  )
  const dispatchAll = (moves: ReadonlyArray<PlannedMove>) =>
    move(
      moves,
      Effect.succeed(() => true)
    )

  const anyGroupElecting = Effect.gen(function* () {
    if (movingSlots > 0) return { group: "moves", detail: `${movingSlots} slots are on their way` }
    const view = yield* cluster.observe
    // Moves may have begun while the cluster was being read.
    if (movingSlots === 0) yield* countResumes(view)
    const detail = yield* cluster.obstacleIn(view)
    return detail === undefined ? undefined : { group: "valkey", detail }
  }).pipe(Effect.catch(({ message }) => Effect.succeed({ group: "valkey", detail: message })))

  return {
    mover: {
      move,
      problem: Effect.map(monotonicMillis, (now) => history.problem(now)),
      forgetFailures: Effect.sync(() => history.forgetFailures()),
      largeKeySlots: Effect.sync(() => toRanges(cluster.slotsWithLargeKeys())),
      openSlots: Effect.map(cluster.observe, findOpenSlots),
      readiness: Effect.mapError(Effect.flatMap(cluster.observe, cluster.readiness), unreachable),
      drainRefusal: (shards) => Effect.mapError(drainRefusal(cluster, shards), unreachable),
      checkDrain: (shards) => checkDrain(cluster, shards)
    },
    service: {
      dispatchAll,
      dispatch: (planned) =>
        Effect.flatMap(dispatchAll([planned]), ([failure]) =>
          failure === undefined ? Effect.void : Effect.fail(failure)
        )
    },
    gate: { anyGroupElecting }
  }
}

/**
 * Counts the migrations that run on the servers although this process does not follow them, because a stopped process
 * or an operator began them. Each migration counts once. Pass only views that were read while this process moved
 * nothing.
 */
const makeResumeCounter = (): ((view: ClusterView) => Effect.Effect<void>) => {
  const known = new Set<string>()
  return ({ primaries }) =>
    Effect.forEach(
      primaries.flatMap(({ migrations }) => migrations),
      (job) => {
        if (job.operation !== "EXPORT" || hasEnded(job) || known.has(job.name)) return Effect.void
        known.add(job.name)
        return countResume(stepIn(job.state))
      },
      { discard: true }
    )
}

const unreachable = (error: ClusterUnreachable | ValkeyCommandFailed): ClusterUnreachable =>
  error._tag === "ClusterUnreachable" ? error : new ClusterUnreachable({ detail: error.message })

/** Translates between the port's moves and the engine's. */
const moveAll = Effect.fnUntraced(function* (
  world: Omit<MoveWorld, "stillWanted">,
  moves: ReadonlyArray<PlannedMove>,
  caller: {
    readonly stillWanted: Effect.Effect<(move: PlannedMove) => boolean>
    readonly onMoved: (moved: ReadonlyArray<number>) => Effect.Effect<void>
  }
) {
  const stillWanted = Effect.map(
    caller.stillWanted,
    (isWanted) =>
      ({ from, slot, to }: SlotMove) =>
        isWanted({ shard: slot, group: slot, source: from, target: to })
  )
  const dropped = yield* moveSlots(
    { ...world, stillWanted },
    moves.map(({ shard, source, target }) => ({ slot: shard, from: source, to: target }))
  )
  const bySlot = new Map(dropped.map((each) => [each.move.slot, each]))
  const moved = moves.map(({ shard }) => shard).filter((slot) => !bySlot.has(slot))
  if (moved.length > 0) yield* caller.onMoved(moved)
  return moves.flatMap((move) => {
    const stays = bySlot.get(move.shard)
    if (stays === undefined) return []
    return [
      new DispatchFailed({
        move,
        detail: stays.reason,
        isWithdrawn: stays.kind === "withdrawn",
        hasOwnBackoff: true
      })
    ]
  })
})
