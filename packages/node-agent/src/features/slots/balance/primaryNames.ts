/** Nodes of a Valkey Cluster are shards with ids of 40 letters; people know them by the addresses of their primaries. */
import type { ClusterSnapshot, ExplainedPlan } from "@coterie/rebalancer"

import type { ValkeyShard } from "../../../engines/valkey/driver/valkey.ts"

/** The names of shards, both ways. */
export interface PrimaryNames {
  readonly nameOf: (id: string) => string
  readonly idOf: (name: string) => string
}

/** A shard without a primary keeps its id. */
export const primaryNames = (shards: ReadonlyArray<ValkeyShard>): PrimaryNames => {
  const names = new Map(shards.map(({ id, primary }) => [id, primary ?? id]))
  const ids = new Map([...names].map(([id, name]) => [name, id]))
  return { nameOf: (id) => names.get(id) ?? id, idOf: (name) => ids.get(name) ?? name }
}

/** The snapshot with its nodes renamed. */
export const renameNodes = (snapshot: ClusterSnapshot, { nameOf }: PrimaryNames): ClusterSnapshot => ({
  ...snapshot,
  nodes: snapshot.nodes.map((node) => Object.assign({}, node, { id: nameOf(node.id) })),
  pins: (snapshot.pins ?? []).map(({ node, shard }) => ({ shard, node: nameOf(node) }))
})

/** The plan with its nodes renamed. */
export const renamePlan = (plan: ExplainedPlan, { nameOf }: PrimaryNames): ExplainedPlan => {
  const rename = (id: string | undefined): string | undefined => (id === undefined ? undefined : nameOf(id))
  return {
    ...plan,
    moves: plan.moves.map((move) => Object.assign({}, move, { from: rename(move.from), to: nameOf(move.to) })),
    hot: plan.hot.map((hot) => Object.assign({}, hot, { node: nameOf(hot.node) })),
    stranded: plan.stranded.map(({ node, shard }) => ({ shard, node: rename(node) })),
    unreadable: plan.unreadable.map(nameOf)
  }
}
