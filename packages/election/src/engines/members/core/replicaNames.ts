/** A replica's name says where it is, so a member of a dead node is recognized without any record. */

const suffixed = /^(.+)\.[\da-f]{8}$/

/**
 * Makes the name of a new replica on a node, such as `n1.3fa2c01b`. Pass a random 32-bit number, so that no earlier
 * replica had the name.
 */
export const replicaName = (node: string, suffix: number): string =>
  `${node}.${(suffix >>> 0).toString(16).padStart(8, "0")}`

/**
 * Returns the node of a member whose name is one of `nodes` or comes from `replicaName`. Returns undefined for any
 * other member.
 */
export const nodeOfReplica = (name: string, nodes: { has(node: string): boolean }): string | undefined =>
  nodes.has(name) ? name : suffixed.exec(name)?.[1]
