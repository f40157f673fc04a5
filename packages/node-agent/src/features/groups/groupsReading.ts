/** The reading of an engine that has only groups to tell by. It knows who answers and who leads; a replica that answers counts as current. */
import {
  type EngineMember,
  type EngineReading,
  type MemberSilence,
  type ReplicaGroup,
  silenceOf,
  type Unchecked
} from "@coterie/election"
import { fewOf } from "@coterie/election/rules"

import { hostOf } from "../../core/hostOf.ts"
import type { GroupsSeen } from "../../runtime/engines/core/chooseReadings.ts"
import { diagnose } from "../../runtime/engines/core/diagnose.ts"
import { sentencesOf } from "../../runtime/engines/core/sentencesOf.ts"
import type { ClusterView } from "./core/diagnosis.ts"
import type { GroupView, ReplicaView } from "./core/groupView.ts"
import { replicaKey } from "./core/replicaHealth.ts"

/** The reading. */
export const groupsReading = (views: ReadonlyArray<GroupView>): EngineReading => ({
  members: [...replicasById(views)].map(([name, replicas]) => memberOf(name, replicas)),
  groups: views.filter(({ replicas }) => replicas.length > 0).map(groupOf),
  findings: [],
  unchecked: uncheckedOf(views)
})

const uncheckedOf = (views: ReadonlyArray<GroupView>): ReadonlyArray<Unchecked> => {
  const hidden = [...replicasById(views)]
    .filter(([, replicas]) => replicas.every(({ answers }) => answers === undefined))
    .map(([id]) => id)
  const what = `whether ${fewOf(hidden)} ${hidden.length === 1 ? "answers" : "answer"}`
  return [
    ...(hidden.length === 0 ? [] : [{ what, needs: "a route to their addresses, or agents beside them" }]),
    ...(views.some(({ replicas }) => replicas.length > 1)
      ? [{ what: "whether the replicas have caught up", needs: "a reading by the driver's inspect" }]
      : [])
  ]
}

/** One sentence for each problem of these groups. */
export const judgeGroups = (views: ReadonlyArray<GroupView>): ReadonlyArray<string> =>
  sentencesOf(diagnose(groupsReading(views)).findings).problems

const replicasById = (views: ReadonlyArray<GroupView>) =>
  Map.groupBy(
    views.flatMap(({ replicas }) => replicas),
    ({ id }) => id
  )

const memberOf = (name: string, replicas: ReadonlyArray<ReplicaView>): EngineMember => {
  const silent = replicas.find(({ answers }) => answers === false)
  return {
    name,
    host: hostOf(replicas[0]?.address),
    version: replicas.find(({ version }) => version !== undefined)?.version,
    silence: silent && causeOf(silent.detail)
  }
}

/** The agents exchange only a sentence, and word their own timeouts in two ways. */
const causeOf = (detail = "no answer"): MemberSilence =>
  /did not .*(within|in time)/.test(detail) ? { cause: "timedOut", detail } : silenceOf(detail)

const groupOf = ({ group, leader, replicas }: GroupView): ReplicaGroup => ({
  kind: "group",
  name: group,
  rule: "quorum",
  leader,
  copies: replicas.map(({ answers, id, role }) => ({
    member: id,
    canLead: role !== "nonVoter",
    state: answers === undefined ? "unknown" : answers ? "current" : "down"
  }))
})

/** The groups by engine. `engines` are those beside this agent; the view's first observation is this agent's. */
export const groupsByEngine = (
  { gone, groups, sights: [own] }: ClusterView,
  engines: ReadonlyArray<{ readonly name: string; readonly prefix: string }>
): ReadonlyArray<GroupsSeen> => {
  const listed = new Set(own?.groups.map(({ group }) => group))
  const ownReplicas = new Set(
    groups.filter(({ group }) => listed.has(group)).flatMap(({ replicas }) => replicas.map(replicaKey))
  )
  // An engine node may list only the groups of which it has a replica.
  const isOwn = ({ group, replicas }: GroupView) =>
    listed.has(group) || replicas.some((replica) => ownReplicas.has(replicaKey(replica)))
  const byEngine = Map.groupBy(groups, (view) =>
    isOwn(view) ? engines.find(({ prefix }) => view.group.startsWith(prefix)) : undefined
  )
  const agentsOf = (id: string, replicas: ReadonlyArray<ReplicaView>) => [
    ...new Set(replicas.flatMap(({ agents }) => agents)),
    ...gone.filter((agent) => agent.replicas.includes(id)).map((agent) => agent.id)
  ]
  const failed = own?.groups.filter(({ trouble }) => trouble !== undefined) ?? []
  return [...engines, ...(byEngine.has(undefined) ? [undefined] : [])].map((engine) => {
    const views = byEngine.get(engine) ?? []
    return {
      name: engine?.name ?? "",
      reading: groupsReading(views),
      agents: new Map([...replicasById(views)].map(([id, replicas]) => [id, agentsOf(id, replicas)])),
      hasFailedHere:
        engine !== undefined &&
        (own?.trouble !== undefined || failed.some(({ group }) => group.startsWith(engine.prefix)))
    }
  })
}
