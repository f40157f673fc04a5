/** Resolves the target of a transfer to a replica, and checks that it may lead. */
import { listed } from "@coterie/election/rules"

import { groupPhrase } from "../../../core/groupPhrase.ts"
import type { PolledGroup, PolledReplica } from "../../../engines/groups/core/groupView.ts"
import { nodesOfReplica } from "./planNodes.ts"

export interface Neighbour {
  readonly id: string
  readonly address: string | undefined
  readonly isDraining: boolean
}

export interface Fit {
  readonly _tag: "Fit"
  readonly replica: string
}

/** The target cannot lead. `reason` is a code for scripts. */
export interface Unfit {
  readonly _tag: "Unfit"
  readonly reason: "unknownMember" | "notEligible" | "notAlive" | "draining"
  readonly detail: string
}

/** Finds the replica that has this name, else the one beside the agent of this name. The leader itself is fit. */
export const findTarget = (
  { copies, leader, name: group }: PolledGroup,
  name: string,
  members: ReadonlyArray<Neighbour>
): Fit | Unfit => {
  const nodesOf = nodesOfReplica(members)
  const found =
    copies.find(({ member }) => member === name) ?? copies.find((replica) => nodesOf(replica).includes(name))
  const drains = (replica: PolledReplica) =>
    members.find(({ id, isDraining }) => isDraining && nodesOf(replica).includes(id))

  const others = copies.filter(
    (replica) =>
      replica !== found &&
      replica.canLead &&
      replica.member !== leader &&
      replica.state !== "down" &&
      drains(replica) === undefined
  )
  const unfit = (reason: Unfit["reason"], detail: string): Unfit => {
    const choice =
      others.length === 0
        ? ""
        : `; choose ${listed(
            others.map(({ member }) => member),
            "or"
          )}`
    return { _tag: "Unfit", reason, detail: `${detail}${choice}` }
  }
  if (found === undefined) return unfit("unknownMember", `${name} has no replica of ${groupPhrase(group)}`)
  const { canLead, member: id, state } = found
  if (!canLead) return unfit("notEligible", `${id} has no vote in ${groupPhrase(group)}`)
  if (state === "down") return unfit("notAlive", `${id} does not answer: start it`)
  const draining = drains(found)
  return draining === undefined || id === leader
    ? { _tag: "Fit", replica: id }
    : unfit("draining", `${draining.id} is draining and would give leadership up again`)
}
