/** How many of a group's voters respond, counted as the diagnosis counts them. */
import { listed, quorumSize } from "@coterie/election/rules"

import { takesPart, votersOf } from "../../core/survival.ts"
import { type GroupView, replicaGroupOf } from "./groupView.ts"

/** Ids of the voters that don't count towards the quorum. */
export const silentVoters = (view: GroupView): ReadonlyArray<string> => {
  const group = replicaGroupOf(view)
  return votersOf(group).flatMap((copy) => (takesPart(group, copy) ? [] : [copy.member]))
}

/** How many voters respond, and how many the group needs. */
export const countVoters = (view: GroupView) => {
  const voters = votersOf(replicaGroupOf(view)).length
  return { voters, alive: voters - silentVoters(view).length, needed: quorumSize(voters) }
}

/** False for a group that no agent has ever seen. */
export const isQuorumLost = (view: GroupView): boolean => {
  const { alive, needed, voters } = countVoters(view)
  return voters > 0 && alive < needed
}

/** Such as "no quorum, n2 and n3 do not answer". */
export const explainLostQuorum = (view: GroupView): string => {
  const silent = silentVoters(view)
  return `no quorum, ${listed(silent)} ${silent.length === 1 ? "does" : "do"} not answer`
}
