/** How many of a group's voters answer, for the reports on groups and their leaders. */
import { listed, quorumSize } from "@coterie/election/rules"

import type { GroupView, ReplicaView } from "./groupView.ts"

/** Whether fewer voters answer than the group needs. False for a group that no agent has ever seen. */
export const isQuorumLost = (view: GroupView): boolean => {
  const { alive, needed } = countVoters(view)
  return votersIn(view).length > 0 && alive < needed
}

/** Ids of the voters that don't count towards the quorum. */
export const silentVoters = (view: GroupView): ReadonlyArray<string> =>
  idsOf(missingFrom(votersIn(view), view.leader))

/** Such as "no quorum, n2 and n3 do not answer". */
export const explainLostQuorum = (view: GroupView): string =>
  `no quorum, ${silence(missingFrom(votersIn(view), view.leader))}`

const votersIn = ({ replicas }: Pick<GroupView, "replicas">) =>
  replicas.filter(({ role }) => role !== "nonVoter")

/** How many voters of a group answer, and how many it needs to work. */
export const countVoters = ({ leader, replicas }: Pick<GroupView, "leader" | "replicas">) => {
  const voters = votersIn({ replicas })
  return {
    alive: voters.length - missingFrom(voters, leader).length,
    needed: quorumSize(voters.length)
  }
}

/** Voters that don't count towards the quorum. A voter of unknown state counts while the group has a leader. */
const missingFrom = (voters: ReadonlyArray<ReplicaView>, leader: string | undefined) =>
  voters.filter(({ answers }) => (leader === undefined ? answers !== true : answers === false))

const idsOf = (replicas: ReadonlyArray<ReplicaView>) => replicas.map(({ id }) => id)

const silence = (replicas: ReadonlyArray<ReplicaView>): string =>
  `${listed(idsOf(replicas))} ${replicas.length === 1 ? "does" : "do"} not answer`
