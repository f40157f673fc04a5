/** Slots leave the nodes that operators drained: those beside a drained agent, and those drained by the address of their primary. */
import { Placement } from "@coterie/rebalancer"
import { ValkeyCluster } from "@coterie/rebalancer/engine/valkey"
import { Context, Effect } from "effect"

import type { BalanceSurroundings } from "./SlotBalance.ts"
import { slotIntent } from "./slotIntent.ts"

/** The engine's ports, with a placement in which drained nodes are `draining`. */
export const heedDrains = <R>(
  ports: Context.Context<Placement | ValkeyCluster | R>,
  { decisions, membership }: Pick<BalanceSurroundings, "decisions" | "membership">
): Context.Context<Placement | ValkeyCluster | R> => {
  const placement = Context.get(ports, Placement)
  const { shards } = Context.get(ports, ValkeyCluster)
  const intent = Effect.flatMap(shards, (all) => slotIntent({ decisions, membership }, all))
  const drainedShards = Effect.map(intent, ({ draining }) => draining)
  const read = Effect.gen(function* () {
    const snapshot = yield* placement.read
    const drained = yield* Effect.orElseSucceed(drainedShards, () => new Set<string>())
    if (drained.size === 0) return snapshot
    return {
      ...snapshot,
      nodes: snapshot.nodes.map((node) =>
        drained.has(node.id) ? Object.assign({}, node, { condition: "draining" as const }) : node
      )
    }
  })
  return Context.add(ports, Placement, { read })
}
