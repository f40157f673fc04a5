/** One read through the gate: at the local replica if that is fresh enough, and otherwise at the leader. */
import type { ReadDemand } from "@coterie/election"
import { Deferred, Effect, Exit, Latch, Option } from "effect"

import type { Stamp } from "./core/closedTime.ts"
import { readRoute } from "./readRoute.ts"
import { pollInterval, type TrackedReplica } from "./trackReplica.ts"
import { hedgeAfterMillis } from "./voterFallback.ts"

/** `replica`: the local replica answered from its own data. `leader`: the read was strong. */
export type ServedBy = "replica" | "leader"

/** An answer, with what was known before it was read. */
export interface GatedAnswer<A> extends Stamp {
  readonly value: A
  readonly servedBy: ServedBy
}

/** How long a read waits for the replica to apply `after`. Then it becomes strong. */
const afterWaitMillis = 1000

/** How often one read may run the caller's function. */
const runsMax = 2

type Read<A, E, R> = (servedBy: ServedBy, isFallback?: boolean) => Effect.Effect<A, E, R>

/** The stamp of a read that promises nothing. */
const unbounded: Stamp = { closedMillis: -Infinity, dataVersion: -1 }

/**
 * Runs `read` on the replica if the level allows. It runs a second time, as a strong read, if the replica restarted,
 * died or stopped responding meanwhile. A strong read runs a second time if the other node has to stand in. With
 * `isFallback`, it must go to the nearby node, and not to the voter.
 */
export const gatedRead = <A, E, R>(
  replica: TrackedReplica,
  demand: ReadDemand,
  read: (servedBy: ServedBy, isFallback?: boolean) => Effect.Effect<A, E, R>
): Effect.Effect<GatedAnswer<A>, E, R> =>
  Effect.suspend(() => {
    const { silence } = replica
    if (silence === undefined) {
      return Effect.flatMap(atReplica(replica, demand, read), (answer) => answer ?? atLeader(replica, read))
    }
    let runs = 0
    const mayRun = () => runs < runsMax
    // Only a local read can come third, when the replica wakes after two strong runs. It leaves the answer to them.
    const counted: Read<A, E, R> = (servedBy, isFallback) =>
      Effect.suspend(() => (runs++ < runsMax ? read(servedBy, isFallback) : Effect.never))
    const local = atReplica(replica, demand, counted)
    // The replica may only be slow, and the voter cut off. So the local read goes on beside the strong one, and the first to end counts.
    const refused = Latch.makeUnsafe(false)
    const strong = Effect.gen(function* () {
      // The fallback may be out of date. After a local run, the nearby node gets the last run only if it is responding.
      const skipsNearby =
        runs > 0 &&
        replica.fallback?.isActive() === true &&
        !(yield* Effect.raceFirst(Effect.as(silence.untilSilent, false), replica.refresh))
      return yield* skipsNearby
        ? Effect.tapCause(atLeader(replica, counted), () => refused.await)
        : atEitherNode(replica, counted, mayRun)
    })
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

/** A strong read at the node in use. If that node fails or hangs, and the other takes over, the read also runs there. */
const atEitherNode = <A, E, R>(replica: TrackedReplica, read: Read<A, E, R>, mayRun: () => boolean) =>
  Effect.suspend(() => {
    const { fallback } = replica
    if (fallback === undefined) return atLeader(replica, read)
    const wasActive = fallback.isActive()
    const hasSwitched = () => fallback.isActive() !== wasActive
    const failure = Deferred.makeUnsafe<Effect.Effect<never, E>>()
    const first = Effect.catchCause(atLeader(replica, read, wasActive), (cause) =>
      Effect.andThen(Deferred.succeed(failure, Effect.failCause(cause)), Effect.never)
    )
    // An error at the voter must not end a run at the nearby node that may still succeed.
    const again = wasActive
      ? Effect.tapCause(atLeader(replica, read), () => Deferred.await(failure))
      : atLeader(replica, read, true)
    const second = Effect.gen(function* () {
      for (;;) {
        const failed = yield* Effect.timeoutOption(Deferred.await(failure), hedgeAfterMillis)
        // The rounds may be too rare to notice in time.
        if (!hasSwitched()) yield* fallback.check
        if (hasSwitched() && mayRun()) return yield* again
        if (Option.isSome(failed)) return yield* failed.value
      }
    })
    return Effect.raceFirst(first, second)
  })

const atLeader = <A, E, R>(replica: TrackedReplica, read: Read<A, E, R>, isFallback = false) =>
  Effect.suspend(() => {
    const stamp = { closedMillis: replica.nowMillis(), dataVersion: replica.state().dataVersion }
    return stamped(read("leader", isFallback), "leader", stamp)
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
