/** One read through the gate: at the local replica if that is fresh enough, and otherwise at the leader. */
import type { ReadDemand } from "@coterie/election"
import { Effect, Exit, Latch } from "effect"

import type { Stamp } from "./core/closedTime.ts"
import { readRoute } from "./readRoute.ts"
import { pollInterval, type TrackedReplica } from "./trackReplica.ts"

/** `replica`: the local replica answered from its own data. `leader`: the read was strong. */
export type ServedBy = "replica" | "leader"

/** An answer, with what was known before it was read. */
export interface GatedAnswer<A> extends Stamp {
  readonly value: A
  readonly servedBy: ServedBy
}

/** How long a read waits for the replica to apply `after`. Then it becomes strong. */
const afterWaitMillis = 1000

type Read<A, E, R> = (servedBy: ServedBy) => Effect.Effect<A, E, R>

/** The stamp of a read that promises nothing. */
const unbounded: Stamp = { closedMillis: -Infinity, dataVersion: -1 }

/**
 * Runs `read` on the replica if the level allows. It runs a second time, as a strong read, if the replica restarted,
 * died or stopped responding meanwhile.
 */
export const gatedRead = <A, E, R>(
  replica: TrackedReplica,
  demand: ReadDemand,
  read: (servedBy: ServedBy) => Effect.Effect<A, E, R>
): Effect.Effect<GatedAnswer<A>, E, R> =>
  Effect.suspend(() => {
    const { silence } = replica
    const local = atReplica(replica, demand, read)
    const strong = atLeader(replica, read)
    if (silence === undefined) return Effect.flatMap(local, (answer) => answer ?? strong)
    // The replica may only be slow, and the voter cut off. So the local read goes on beside the strong one, and the first to end counts.
    const refused = Latch.makeUnsafe(false)
    const onceHeard = Effect.gen(function* () {
      const answer = !silence.isSilent() || (yield* replica.refresh) ? yield* local : undefined
      return yield* answer ?? Effect.andThen(refused.open, Effect.never)
    })
    return Effect.raceFirst(onceHeard, Effect.andThen(Effect.raceFirst(refused.await, silence.untilSilent), strong))
  })

/** The outcome of the local read, or undefined if the read must be strong. */
const atReplica = Effect.fnUntraced(function* <A, E, R>(
  replica: TrackedReplica,
  demand: ReadDemand,
  read: Read<A, E, R>
): Effect.fn.Return<Effect.Effect<GatedAnswer<A>, E> | undefined, never, R> {
  if (demand.stalenessMillis === Infinity && demand.after === undefined) {
    // It promises nothing, so it needs no rounds. Only a voter could answer in place of a replica that is down.
    const exit = yield* Effect.exit(read("replica"))
    const isDown = Exit.isFailure(exit) && replica.silence !== undefined && !(yield* replica.refresh)
    return isDown ? undefined : stamped(exit, "replica", unbounded)
  }
  let before = replica.state()
  if (readRoute(before, demand) === "wait") {
    yield* Effect.timeoutOption(untilApplied(replica, demand), afterWaitMillis)
    before = replica.state()
  }
  if (readRoute(before, demand) !== "replica") return undefined
  // A failure is always checked: the replica may be down, or have restarted and not have the table yet.
  const exit = yield* Effect.exit(read("replica"))
  const isChecked = (Exit.isSuccess(exit) && !replica.mayRewind()) || (yield* replica.refresh)
  return isChecked && replica.state().life === before.life ? stamped(exit, "replica", before) : undefined
})

const atLeader = <A, E, R>(replica: TrackedReplica, read: Read<A, E, R>) =>
  Effect.suspend(() => {
    const stamp = { closedMillis: replica.nowMillis(), dataVersion: replica.state().dataVersion }
    return stamped(read("leader"), "leader", stamp)
  })

const stamped = <A, E, R>(
  read: Effect.Effect<A, E, R>,
  servedBy: ServedBy,
  { closedMillis, dataVersion }: Stamp
): Effect.Effect<GatedAnswer<A>, E, R> => Effect.map(read, (value) => ({ value, servedBy, closedMillis, dataVersion }))

const untilApplied = Effect.fnUntraced(function* (replica: TrackedReplica, demand: ReadDemand) {
  while ((yield* replica.refresh) && readRoute(replica.state(), demand) === "wait") {
    yield* Effect.sleep(pollInterval)
  }
})
