/** Resolves the target of a transfer to a replica, and checks that it may lead. */
import { listed } from "@coterie/election/rules"

import { groupPhrase } from "../../../core/groupPhrase.ts"
import type { GroupView, ReplicaView } from "../../../engines/groups/core/groupView.ts"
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
  { group, replicas }: GroupView,
  name: string,
  members: ReadonlyArray<Neighbour>
): Fit | Unfit => {
  const nodesOf = nodesOfReplica(members)
  const found = replicas.find(({ id }) => id === name) ?? replicas.find((replica) => nodesOf(replica).includes(name))
  const drains = (replica: ReplicaView) =>
    members.find(({ id, isDraining }) => isDraining && nodesOf(replica).includes(id))

  const others = replicas.filter(
    (replica) =>
      replica !== found && replica.role === "voter" && replica.answers !== false && drains(replica) === undefined
  )
  const unfit = (reason: Unfit["reason"], detail: string): Unfit => {
    const choice =
      others.length === 0
        ? ""
        : `; choose ${listed(
            others.map(({ id }) => id),
            "or"
          )}`
    return { _tag: "Unfit", reason, detail: `${detail}${choice}` }
  }
  if (found === undefined) return unfit("unknownMember", `${name} has no replica of ${groupPhrase(group)}`)
  const { answers, id, role } = found
  if (role === "nonVoter") return unfit("notEligible", `${id} has no vote in ${groupPhrase(group)}`)
  if (answers === false) return unfit("notAlive", `${id} does not answer: start it`)
  const draining = drains(found)
  return draining === undefined || role === "leader"
    ? { _tag: "Fit", replica: id }
    : unfit("draining", `${draining.id} is draining and would give leadership up again`)
}
