/** One read through the gate: at the local replica if that is fresh enough, and otherwise at the leader. */
import type { ReadDemand } from "@coterie/election"
import { Effect, Exit } from "effect"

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

/** Runs `read` where the demand allows. It runs a second time, as a strong read, if the replica restarted or died meanwhile. */
export const gatedRead = Effect.fnUntraced(function* <A, E, R>(
  replica: TrackedReplica,
  demand: ReadDemand,
  read: (servedBy: ServedBy) => Effect.Effect<A, E, R>
): Effect.fn.Return<GatedAnswer<A>, E, R> {
  if (demand.stalenessMillis === Infinity && demand.after === undefined) {
    // It promises nothing, so it needs no rounds and no check.
    return yield* stamped(read("replica"), "replica", { closedMillis: -Infinity, dataVersion: -1 })
  }
  let before = replica.state()
  let route = readRoute(before, demand)
  if (route === "wait") {
    yield* Effect.timeoutOption(untilApplied(replica, demand), afterWaitMillis)
    before = replica.state()
    route = readRoute(before, demand)
  }
  if (route === "replica") {
    // A failure is always checked: the replica may be down, or have restarted and not have the table yet.
    const exit = yield* Effect.exit(read("replica"))
    const isChecked = (Exit.isSuccess(exit) && !replica.mayRewind()) || (yield* replica.refresh)
    if (isChecked && replica.state().life === before.life) {
      return yield* stamped(exit, "replica", before)
    }
  }
  const { dataVersion } = replica.state()
  const stamp = { closedMillis: replica.nowMillis(), dataVersion }
  return yield* stamped(read("leader"), "leader", stamp)
})

const stamped = <A, E, R>(
  read: Effect.Effect<A, E, R>,
  servedBy: ServedBy,
  { closedMillis, dataVersion }: Stamp
): Effect.Effect<GatedAnswer<A>, E, R> =>
  Effect.map(read, (value) => ({ value, servedBy, closedMillis, dataVersion }))

const untilApplied = Effect.fnUntraced(function* (replica: TrackedReplica, demand: ReadDemand) {
  while ((yield* replica.refresh) && readRoute(replica.state(), demand) === "wait") {
    yield* Effect.sleep(pollInterval)
  }
})
