/** Which of the nodes that answered belong to the cluster. */
import type { ListedMember, NodeState } from "../../RaftSurvey.ts"
import type { Survey } from "./ClusterView.ts"

/** Whether a node is this member: it has the id, and no other peer address. */
export const isNode = (member: ListedMember, node: Pick<NodeState, "id" | "peerAddress">): boolean =>
  member.id === node.id && (node.peerAddress ?? member.peerAddress) === member.peerAddress

const lists = ({ members }: NodeState, node: NodeState): boolean => members.some((member) => isNode(member, node))

const areOneCluster = (a: NodeState, b: NodeState): boolean =>
  (a.clusterId ?? b.clusterId) === (b.clusterId ?? a.clusterId) &&
  lists(a, b) &&
  (b.members.length === 0 || lists(b, a))

/**
 * The node whose list of members counts: the most advanced one of the largest set of nodes that list each other. The
 * local node only breaks a tie, because it may be the one that was removed, or bootstrapped again.
 */
export const referenceOf = ({ answers, local }: Survey<NodeState>): NodeState | undefined => {
  const nodes = answers
    .toSorted((a, b) => Number(b.origin === local) - Number(a.origin === local))
    .map(({ last }) => last)
    .filter(({ members }) => members.length > 0)
  const [largest = []] = nodes
    .map((node) => nodes.filter((other) => other === node || areOneCluster(node, other)))
    .toSorted((a, b) => b.length - a.length)
  return largest.toSorted(
    (a, b) =>
      Number(b.leader !== undefined) - Number(a.leader !== undefined) ||
      (b.log?.committed ?? 0) - (a.log?.committed ?? 0)
  )[0]
}

/**
 * Whether a node belongs to another cluster. `--force-new-cluster` keeps etcd's cluster id, and rqlite has none; such a
 * node shares no other member with ours.
 */
export const isForeign = (node: NodeState, listed: ReadonlyArray<ListedMember>, clusterId: string | undefined) => {
  if ((node.clusterId ?? clusterId) !== (clusterId ?? node.clusterId)) return true
  const others = listed.filter(({ id }) => id !== node.id)
  return (
    node.leader !== undefined &&
    node.members.length > 0 &&
    others.length > 0 &&
    !others.some((other) => node.members.some((member) => isNode(other, member)))
  )
}
