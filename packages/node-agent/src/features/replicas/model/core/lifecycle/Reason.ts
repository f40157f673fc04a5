/** Why a replica is quarantined or orphaned, so that Coterie neither trusts nor deletes it. */
import { listed } from "@coterie/election/rules"

import { theVoters } from "../identity.ts"

type Voters = ReadonlyArray<string>

export type Reason =
  | { readonly _tag: "deleted" | "voided" | "otherId" | "removalUnproven" }
  | { readonly _tag: "earlierChain"; readonly own: Voters | undefined; readonly theirs: Voters }
  | { readonly _tag: "otherVoters" | "ownCluster"; readonly own: Voters; readonly theirs: Voters }
  | { readonly _tag: "rival"; readonly own: Voters; readonly rival: string; readonly theirs: Voters }
  | { readonly _tag: "shrunk"; readonly own: Voters }
  | { readonly _tag: "laterTerm"; readonly own: number; readonly theirs: number }
  | { readonly _tag: "addressListed"; readonly by: string }

/** A sentence for the operator, which says how the replica and its group differ. */
export const describeReason = (name: string, reason: Reason): string => {
  switch (reason._tag) {
    case "deleted":
      return `${name} belongs to a deleted group of this name`
    case "otherId":
      return `${name} belongs to another group of this name`
    case "voided":
      return `a recovery has left ${name} behind`
    case "earlierChain":
      return `${name} belongs to an earlier group of this name${reason.own ? ` with ${theVoters(reason.own)}` : ""}, and the group has ${theVoters(reason.theirs)}`
    case "otherVoters":
      return `${name} lists ${theVoters(reason.own)}, but the group has ${theVoters(reason.theirs)}`
    case "rival":
      return `${name} lists ${theVoters(reason.own)}, but ${reason.rival} lists ${theVoters(reason.theirs)}`
    case "shrunk":
      return `${name} lists ${theVoters(reason.own)}, but it has been in a larger cluster`
    case "ownCluster":
      return `${listed(reason.own)} run a cluster of their own, but the group has ${theVoters(reason.theirs)}`
    case "laterTerm":
      return `${name} has followed a leader in term ${reason.own}, but the group is only in term ${reason.theirs}`
    case "removalUnproven":
      return `${name} is no member, but nothing shows that this group has removed it`
    case "addressListed":
      return `${name} reserves an address that group ${reason.by} still lists`
  }
}
