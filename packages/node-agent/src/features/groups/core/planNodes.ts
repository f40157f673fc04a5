/** Matches replicas to agents by name and address, so that `n3 down` and `zone b +80ms` can refer to replicas. */
import { colocatedMember, type Located } from "../../../core/colocatedMember.ts"
import type { PolledReplica } from "../../../engines/groups/core/groupView.ts"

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
export const nodesOfReplica = (members: ReadonlyArray<Located>) => {
  const beside = colocatedMember(members)
  return ({
    address,
    agents,
    member: id
  }: Pick<PolledReplica, "address" | "agents" | "member">): ReadonlyArray<string> => [
    id,
    ...(agents.length > 0 ? agents : [beside({ id, address })?.id ?? id])
  ]
}
