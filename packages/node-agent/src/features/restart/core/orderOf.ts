/** The order with which a restart begins or resumes. */
import { titleOf } from "../../../runtime/engines/core/leadership.ts"
import type { RestartProgress } from "../responses.ts"
import { atBest } from "./foresee.ts"
import type { Order, View } from "./Order.ts"
import { hasRestarted } from "./progress.ts"

/** What the operator's flags say. */
export type Terms = Pick<Order, "acceptsLoss" | "acceptsUnchecked" | "allowsDowntime" | "by">

/** A turn at which an earlier run stopped is only waited for if its command succeeded and its nodes have restarted. Otherwise it runs again. */
export const orderOf = (terms: Terms, { done, homes, left, started }: RestartProgress, view: View): Order => {
  // A restart is not expected to fix a faulty copy, so handing back to one would be refused at the very end.
  const faulty = atBest(view).reading.findings.flatMap(({ impairs, members }) =>
    impairs === "copy" ? members : []
  )
  const leaders = view.reading.groups.flatMap((group) =>
    group.leader === undefined || [...view.draining, ...faulty].includes(group.leader)
      ? []
      : [[titleOf(group), group.leader] as const]
  )
  const order = {
    ...terms,
    done,
    left,
    homes: { ...Object.fromEntries(leaders), ...homes },
    unmovable: [],
    interrupted: started?.node
  }
  const runIds = new Map(Object.entries(started?.succeeded ?? {}))
  const restarted = view.nodes.filter(
    (node) => left.includes(node.name) && hasRestarted(runIds.get(node.name), node, false)
  )
  if (runIds.size === 0 || restarted.length < runIds.size) return order
  const nodes = [...runIds.keys()]
  const { by } = terms
  const members = view.nodes
    .filter((node) => restarted.some((one) => (by === "node" ? one === node : one[by] === node[by])))
    .map(({ name }) => name)
  const before = view.nodes.map((node) => ({ ...node, runId: runIds.get(node.name) ?? node.runId }))
  return { ...order, turn: { nodes, members }, ran: { before, seenDown: [] } }
}
