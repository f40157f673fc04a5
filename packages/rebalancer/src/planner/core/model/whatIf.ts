/** Builds hypothetical snapshots for what-if plans. */
import { requireKnown } from "@coterie/membership/internal/core/unknownAmong"

import type { ClusterSnapshot, SnapshotNode } from "./snapshot.ts"

/** The changes that `whatIf` applies to a snapshot. */
export interface ClusterEdit {
  /** Nodes to add: a number of empty ones like the first active node, or the nodes themselves. */
  readonly add?: number | ReadonlyArray<SnapshotNode>
  /** Ids of nodes to drain. */
  readonly drain?: ReadonlyArray<string>
  /** Ids of nodes that die. */
  readonly lose?: ReadonlyArray<string>
}

/** Returns the snapshot with the changes applied; plan from it with `planShards`. Unknown ids are ignored. */
export const whatIf = (snapshot: ClusterSnapshot, edit: ClusterEdit): ClusterSnapshot => {
  requireKnown("whatIf", ["add", "drain", "lose"], edit)
  const { add = 0, drain = [], lose = [] } = edit
  const changed = snapshot.nodes.map((node): SnapshotNode => {
    if (lose.includes(node.id)) return Object.assign({}, node, { condition: "dead" })
    return drain.includes(node.id) ? Object.assign({}, node, { condition: "draining" }) : node
  })
  return { ...snapshot, nodes: [...changed, ...(typeof add === "number" ? addedNodes(snapshot, add) : add)] }
}

/** Their names are `new-1`, `new-2` and so on, past any that are taken. */
const addedNodes = ({ nodes }: ClusterSnapshot, count: number): ReadonlyArray<SnapshotNode> => {
  const model = nodes.find(({ condition }) => condition === "active")
  const taken = new Set(nodes.map(({ id }) => id))
  const added: Array<SnapshotNode> = []
  for (let number = 1; added.length < count; number++) {
    if (taken.has(`new-${number}`)) continue
    const { capacity, limit } = model ?? {}
    added.push({
      id: `new-${number}`,
      condition: "active",
      ...(capacity === undefined ? {} : { capacity }),
      ...(limit === undefined ? {} : { limit })
    })
  }
  return added
}
