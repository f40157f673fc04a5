/** What is wrong with the groups of the engine: said once for all groups with which the same is wrong. */
import { fewOf, listed, someOf } from "../../../core/listed.ts"
import { fault, type Problem } from "../../../runtime/status/core/problemChanges.ts"
import type { GroupView, ReplicaView } from "./groupView.ts"
import { replicaKey } from "./replicaHealth.ts"

/** One problem of one group. */
interface Finding {
  /** How a sentence goes on after "group default" or, with `many`, after "groups a and b". */
  readonly predicate: (many: boolean) => string
  readonly faults: ReadonlyArray<string>
}

/** The problems of these groups. */
export const groupProblems = (groups: ReadonlyArray<GroupView>): ReadonlyArray<Problem> => {
  const found = groups.flatMap((view) => findingsOf(view).map((finding) => ({ group: view.group, finding })))
  return [...Map.groupBy(found, ({ finding }) => finding.predicate(false)).values()].map((same) => {
    const many = same.length > 1
    return {
      sentence: `${many ? "groups" : "group"} ${fewOf(same.map(({ group }) => group))}${same[0]?.finding.predicate(many) ?? ""}`,
      faults: [...new Set(same.flatMap(({ finding }) => finding.faults))]
    }
  })
}

/** One sentence for each problem. */
export const judgeGroups = (groups: ReadonlyArray<GroupView>): ReadonlyArray<string> =>
  groupProblems(groups).map(({ sentence }) => sentence)

/** The faults of a group that last. A replica counts as silent until it is known to answer. */
export const groupFaults = (view: GroupView): ReadonlyArray<string> => [
  ...silentFaults(view.replicas.filter(({ answers }) => answers !== true)),
  ...(view.leader === undefined ? [fault("noGroupLeader", view.group)] : []),
  ...(isQuorumLost(view) ? [fault("noQuorum", view.group)] : [])
]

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
    needed: Math.floor(voters.length / 2) + 1
  }
}

/** Voters that don't count towards the quorum. A voter of unknown state counts while the group has a leader. */
const missingFrom = (voters: ReadonlyArray<ReplicaView>, leader: string | undefined) =>
  voters.filter(({ answers }) => (leader === undefined ? answers !== true : answers === false))

const findingsOf = (view: GroupView): ReadonlyArray<Finding> => {
  const { group, leader, replicas } = view
  const voters = votersIn(view)
  const missing = missingFrom(voters, leader)
  const { alive, needed } = countVoters(view)
  const spare = alive - needed
  if (voters.length === 0) return []
  if (spare < 0)
    return [
      {
        predicate: (many) => ` ${has(many)} no quorum: start ${someOf(idsOf(missing), -spare)}`,
        faults: [fault("noQuorum", group)]
      }
    ]
  if (leader === undefined)
    return [
      {
        predicate: (many) =>
          ` ${has(many)} no leader, though enough voters answer: if this persists, check the logs of ${names(voters)}`,
        faults: [fault("noGroupLeader", group)]
      }
    ]
  const readers = replicas.filter(({ answers, role }) => role === "nonVoter" && answers === false)
  const started = readers.filter((replica) => !isUnstarted(replica))
  return [
    ...silent(missing, spare === 0),
    ...silent(started, false),
    ...readers.filter(isUnstarted).map(unstarted)
  ]
}

/** An etcd learner has no name until it has started, so only its address tells the operator which one it is. */
const isUnstarted = ({ detail }: ReplicaView): boolean => detail?.includes("has not started") === true

const unstarted = (learner: ReplicaView): Finding => ({
  predicate: () =>
    `: the new member at ${learner.address} (id ${learner.id}) has not started: start it, or remove it`,
  faults: silentFaults([learner])
})

const silent = (replicas: ReadonlyArray<ReplicaView>, isLastLoss: boolean): ReadonlyArray<Finding> => {
  if (replicas.length === 0) return []
  const risk = (many: boolean) => (isLastLoss ? `; one more loss stops ${many ? "them" : "it"}` : "")
  return [
    {
      predicate: (many) => `: ${silence(replicas)}${risk(many)}: start ${names(replicas)}`,
      faults: silentFaults(replicas)
    }
  ]
}

const silentFaults = (replicas: ReadonlyArray<ReplicaView>) =>
  replicas.map((replica) => fault("silentReplica", replicaKey(replica)))

const has = (many: boolean): string => (many ? "have" : "has")

const idsOf = (replicas: ReadonlyArray<ReplicaView>) => replicas.map(({ id }) => id)
const names = (replicas: ReadonlyArray<ReplicaView>): string => listed(idsOf(replicas))

const silence = (replicas: ReadonlyArray<ReplicaView>): string =>
  `${names(replicas)} ${replicas.length === 1 ? "does" : "do"} not answer`
