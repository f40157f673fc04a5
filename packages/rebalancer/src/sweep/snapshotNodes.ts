/** Turns the membership's view into the nodes of a snapshot, so that a restart moves no shard. */
import { Election } from "@coterie/election"
import { Membership, monotonicMillis, type NodeId } from "@coterie/membership"
import { checkOptions, duration, type TimeInput } from "@coterie/membership/internal/options"
import { Duration, Effect, Schema, Stream } from "effect"

import type { SnapshotNode } from "../planner/core/model/snapshot.ts"

/** Says how long the rebalancer waits for an absent node. */
export interface SnapshotNodesOptions {
  /** How long an absent node keeps its shards. Default 5 minutes. */
  readonly grace?: TimeInput | undefined
}

const Options = Schema.Struct({ grace: duration("5 minutes") })

/**
 * Makes a function that takes the current owners of all shards, and returns the `nodes` of a snapshot, sorted by id. A
 * live member is `active`. Any other member, and an owner that the membership does not know, is `suspect` for the grace
 * period and then `dead`. An invalid option is a defect (`OptionInvalid`).
 *
 * The period begins at the first call in the current term that finds the node absent. What this node saw in earlier
 * terms does not count: if `a` was cut off for an hour and is elected as soon as it reaches `b`, it must not empty `c`,
 * which it will reach a second later.
 */
export const makeSnapshotNodes = Effect.fnUntraced(function* (options: SnapshotNodesOptions = {}) {
  const graceMillis = Duration.toMillis((yield* checkOptions("makeSnapshotNodes", Options, options)).grace)
  const membership = yield* Membership
  const election = yield* Election
  let absentSince = new Map<NodeId, number>()
  let countedTerm: number | undefined

  // A node may come back and go again between two calls.
  yield* membership.changes.pipe(
    Stream.filter(({ member }) => member.state === "alive"),
    Stream.runForEach(({ member }) => Effect.sync(() => absentSince.delete(member.id))),
    Effect.forkScoped({ startImmediately: true })
  )

  return Effect.fnUntraced(function* (owners: Iterable<NodeId>): Effect.fn.Return<Array<SnapshotNode>> {
    const { term } = yield* election.leadership
    const nowMillis = yield* monotonicMillis
    const states = new Map((yield* membership.members).map(({ id, state }) => [id, state]))
    const ids = [...new Set([...states.keys(), ...owners])].toSorted()
    const earlier = term === countedTerm ? absentSince : undefined
    countedTerm = term
    absentSince = new Map(
      ids.filter((id) => states.get(id) !== "alive").map((id) => [id, earlier?.get(id) ?? nowMillis])
    )
    return ids.map((id) => {
      const since = absentSince.get(id)
      if (since === undefined) return { id, condition: "active" }
      return { id, condition: nowMillis - since < graceMillis ? "suspect" : "dead" }
    })
  })
})
