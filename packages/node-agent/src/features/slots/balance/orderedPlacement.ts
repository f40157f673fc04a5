/** The cluster's placement together with what operators ordered, and the check that a plan made from it is still wanted. */
import { Membership } from "@coterie/membership"
import { type ClusterSnapshot, type Placement, PlacementUnavailable, type PlannedMove } from "@coterie/rebalancer"
import { Effect } from "effect"

import type { ValkeyCluster } from "../../../engines/valkey/driver/valkey.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { Turns } from "../../drain/Turns.ts"
import { type Assumptions, stillWanted, withOrders } from "../core/assumptions.ts"
import { planBasis } from "../core/planBasis.ts"
import { drainingShards } from "../core/shardDrains.ts"
import { pinnedSlots } from "../core/slotPins.ts"

/** Reads what to plan from, and checks plans against the present. */
export interface OrderedPlacement {
  /**
   * A snapshot in which drained shards are `draining` and pinned slots are pinned, with the assumptions that it was
   * made from.
   */
  readonly read: Effect.Effect<
    { readonly snapshot: ClusterSnapshot; readonly assumed: Assumptions; readonly basis: string },
    PlacementUnavailable
  >
  /** What `planBasis` returns now; undefined when no server answers. */
  readonly basis: Effect.Effect<string | undefined>
  /** Which moves of a plan with these assumptions are wanted now. None is while a node is being restarted. */
  stillWanted(planned: Assumptions): Effect.Effect<(move: PlannedMove) => boolean>
}

/**
 * Drains, pins and pauses need a second to reach a follower's copy, so the leader is asked first, for at most this
 * long.
 */
const leaderTimeout = "500 millis"

export const orderedPlacement = Effect.fnUntraced(function* (
  placement: Placement["Service"],
  cluster: ValkeyCluster["Service"]
) {
  const membership = yield* Membership
  const overrides = yield* Overrides
  const turns = yield* Turns
  const present = Effect.gen(function* () {
    const shards = yield* cluster.shards
    const decided = yield* overrides.latest(leaderTimeout)
    const draining = drainingShards({ shards, members: yield* membership.members }, decided)
    const pins = new Map([...pinnedSlots(shards, decided.pins)].filter(([, shard]) => !draining.has(shard)))
    const serving = shards.filter(({ primary, slots }) => slots > 0 || primary !== undefined)
    const assumed: Assumptions = {
      shards: new Set(serving.map(({ id }) => id)),
      draining,
      pins,
      isPaused: decided.paused !== null
    }
    return { assumed, basis: planBasis(shards, decided) }
  })
  return {
    read: Effect.gen(function* () {
      const snapshot = yield* placement.read
      const now = yield* Effect.mapError(present, ({ message }) => new PlacementUnavailable({ detail: message }))
      return { snapshot: withOrders(snapshot, now.assumed), ...now }
    }),
    basis: Effect.match(present, { onSuccess: ({ basis }) => basis, onFailure: () => undefined }),
    stillWanted: (planned) =>
      // In this order: the first waits until a new leader has loaded what is stored, and the second would use an empty copy until then.
      Effect.match(Effect.all([turns.whyNotNow(undefined), present]), {
        onSuccess: ([restart, now]) => (restart === undefined ? stillWanted(planned, now.assumed) : () => false),
        // A move that cannot be checked is skipped. The next plan starts from what the servers show then.
        onFailure: () => () => false
      })
  } satisfies OrderedPlacement
})
