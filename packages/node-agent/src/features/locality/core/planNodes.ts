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
