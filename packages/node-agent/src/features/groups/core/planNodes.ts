/** Matches replicas to agents by name and address, so that `n3 down` and `zone b +80ms` can refer to replicas. */
import { colocatedMember, type Located } from "../../../core/colocatedMember.ts"

/** A node as assumptions name it. */
export interface KnownNode {
  readonly name: string
  readonly zone: string | undefined
  readonly replicas: ReadonlyArray<string>
}

/** The members that have a replica beside them. */
export const planNodes = (
  members: ReadonlyArray<Located & { readonly zone: string | undefined }>,
  replicas: ReadonlyArray<Located>
): ReadonlyArray<KnownNode> => {
  const beside = colocatedMember(members)
  return members
    .map((member) => {
      const own = replicas.filter((replica) => beside(replica) === member)
      return {
        name: member.id,
        zone: member.zone,
        replicas: [...new Set(own.map(({ id }) => id))].toSorted()
      }
    })
    .filter((node) => node.replicas.length > 0)
}

/**
 * The nodes that a replica belongs to, so that a drain of any of them covers it: its own name, and its live agents or
 * else the member beside it.
 */
export const nodesOfReplica = (
  members: ReadonlyArray<Located>
): ((replica: Located & { readonly agents: ReadonlyArray<string> }) => ReadonlyArray<string>) => {
  const beside = colocatedMember(members)
  return (replica) => [
    replica.id,
    ...(replica.agents.length > 0 ? replica.agents : [beside(replica)?.id ?? replica.id])
  ]
}
