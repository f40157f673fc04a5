/** The cluster's placement together with what operators ordered, and the check that a plan made from it is still wanted. */
import {
  type ClusterSnapshot,
  type Placement,
  PlacementUnavailable,
  type PlannedMove
} from "@coterie/rebalancer"
import type { ValkeyCluster } from "@coterie/rebalancer/engine/valkey"
import { Effect } from "effect"

import { planBasis } from "../core/planBasis.ts"
import { type Premises, stillWanted, withPremises } from "../core/premises.ts"
import type { BalanceSurroundings } from "../SlotBalance.ts"
import { slotIntent } from "./slotIntent.ts"

/** Reads what to plan from, and checks plans against the present. */
export interface OrderedPlacement {
  /** A snapshot in which drained shards are `draining` and pinned slots are pinned, with the premises that it was made from. */
  readonly read: Effect.Effect<
    { readonly snapshot: ClusterSnapshot; readonly premises: Premises; readonly basis: string },
    PlacementUnavailable
  >
  /** What `planBasis` returns now; undefined when no server answers. */
  readonly basis: Effect.Effect<string | undefined>
  /** Which moves of a plan with these premises are wanted now. */
  stillWanted(planned: Premises): Effect.Effect<(move: PlannedMove) => boolean>
}

/** Drains, pins and pauses need a second to reach a follower's copy, so the leader is asked first, for at most this long. */
const leaderTimeout = "500 millis"

/** Makes both from the engine's ports. */
export const orderedPlacement = (
  placement: Placement["Service"],
  cluster: ValkeyCluster["Service"],
  { membership, overrides }: Pick<BalanceSurroundings, "membership" | "overrides">
): OrderedPlacement => {
  const present = Effect.gen(function* () {
    const shards = yield* cluster.shards
    const decided = yield* overrides.latest(leaderTimeout)
    const intent = slotIntent({ shards, members: yield* membership.members }, decided)
    const serving = shards.filter(({ primary, slots }) => slots > 0 || primary !== undefined)
    const premises: Premises = { ...intent, shards: new Set(serving.map(({ id }) => id)) }
    return { premises, basis: planBasis(shards, decided) }
  })
  return {
    read: Effect.gen(function* () {
      const snapshot = yield* placement.read
      const now = yield* Effect.mapError(
        present,
        ({ message }) => new PlacementUnavailable({ detail: message })
      )
      return { snapshot: withPremises(snapshot, now.premises), ...now }
    }),
    basis: Effect.match(present, { onSuccess: ({ basis }) => basis, onFailure: () => undefined }),
    stillWanted: (planned) =>
      Effect.match(present, {
        onSuccess: (now) => stillWanted(planned, now.premises),
        // A move that cannot be checked is skipped. The next plan starts from what the servers show then.
        onFailure: () => () => false
      })
  }
}
