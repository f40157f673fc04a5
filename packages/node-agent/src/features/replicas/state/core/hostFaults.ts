/** Says when a replica's failure is the fault of its node. */
import type { NodeStatus } from "./ClusterState.ts"

/** A fuller node sheds replicas. It gets new ones only well below that, so they don't come back. */
const shedAbove = 0.95

/** The bytes that a node must free. It is positive only if its disk is nearly full. */
export const excessOf = ({ disk }: NodeStatus): number =>
  disk === undefined ? 0 : (1 - shedAbove) * disk.totalBytes - disk.freeBytes

/** Its agent responds, but its disk is dead, read-only or full, or its host fails for another reason. */
export const hasHostFault = (node: NodeStatus | undefined): boolean =>
  node?.state === "failing" || (node?.state === "up" && excessOf(node) > 0)
