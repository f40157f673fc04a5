/**
 * The quick reading of an engine, made from its observed groups. It shows who responds and who leads, and is the only
 * reading of an engine without `inspect`.
 */
import { type EngineMember, type EngineReading, type MemberSilence, silenceOf, type Unchecked } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"

import { hostOf } from "../../core/hostOf.ts"
import { sentencesOf } from "../../core/sentencesOf.ts"
import type { GroupsSeen } from "../core/chooseReadings.ts"
import { diagnose } from "../core/diagnose.ts"
import { replicasByMember } from "../core/survival.ts"
import type { ClusterView, PollSource } from "../EngineHealth.ts"
import { type PolledGroup, type PolledReplica, replicaKey } from "./core/polledGroups.ts"

export const groupsReading = (groups: ReadonlyArray<PolledGroup>): EngineReading => ({
  members: [...replicasByMember(groups)].map(([name, replicas]) => memberOf(name, replicas)),
  // A reading has terms only for engines that promote.
  groups: groups.filter(({ copies }) => copies.length > 0).map(({ term: _term, ...group }) => group),
  findings: [],
  unchecked: uncheckedOf(groups)
})

const uncheckedOf = (groups: ReadonlyArray<PolledGroup>): ReadonlyArray<Unchecked> => {
  const hidden = [...replicasByMember(groups)]
    .filter(([, replicas]) => replicas.every(({ state }) => state === "unknown"))
    .map(([id]) => id)
  const what = `whether ${fewOf(hidden)} ${hidden.length === 1 ? "answers" : "answer"}`
  return [
    ...(hidden.length === 0 ? [] : [{ what, needs: "a route to their addresses, or agents beside them" }]),
    ...(groups.some(({ copies }) => copies.length > 1)
      ? [
          {
            what: "whether the replicas have caught up",
            needs: "a reading by the driver's inspect",
            isOfFailOver: true
          }
        ]
      : [])
  ]
}

/** The problems that the shared rules find in these groups alone, one sentence each. */
export const judgeGroups = (groups: ReadonlyArray<PolledGroup>, muted: ReadonlyArray<string>): ReadonlyArray<string> =>
  sentencesOf(diagnose(groupsReading(groups), { muted }).findings).problems

const memberOf = (name: string, replicas: ReadonlyArray<PolledReplica>): EngineMember => {
  const down = replicas.find(({ state }) => state === "down")
  return {
    name,
    host: hostOf(replicas[0]?.address),
    version: replicas.find(({ version }) => version !== undefined)?.version,
    silence: down && causeOf(down)
  }
}

const causeOf = ({ detail = "no response", isTimeout }: PolledReplica): MemberSilence =>
  isTimeout === true ? { cause: "timedOut", detail } : silenceOf(detail)

const keysOf = ({ copies }: PolledGroup) => copies.map(({ address, member }) => replicaKey({ id: member, address }))

/** Splits a poll by engine. */
export const groupsByEngine = (
  { gone, groups, observations: [own] }: ClusterView,
  engines: PollSource["engines"]
): ReadonlyArray<GroupsSeen> => {
  const listed = new Set(own?.groups.map(({ group }) => group))
  const ownReplicas = new Set(groups.filter(({ name }) => listed.has(name)).flatMap(keysOf))
  // An engine node may list only the groups of which it has a replica.
  const isPlatform = engines.some((engine) => engine.isHosted?.() === true)
  const isOwn = (group: PolledGroup) =>
    isPlatform || listed.has(group.name) || keysOf(group).some((key) => ownReplicas.has(key))
  const byEngine = Map.groupBy(groups, (view) =>
    isOwn(view) ? engines.find(({ prefix }) => view.name.startsWith(prefix)) : undefined
  )
  const agentsOf = (id: string, replicas: ReadonlyArray<PolledReplica>) => [
    ...new Set(replicas.flatMap(({ agents }) => agents)),
    ...gone.filter((agent) => agent.replicas.includes(id)).map((agent) => agent.id)
  ]
  const failed = own?.groups.filter(({ trouble }) => trouble !== undefined) ?? []
  const alarms = new Map(own?.groups.map((one) => [one.group, one.alarms]))
  return [...engines, ...(byEngine.has(undefined) ? [undefined] : [])].map((engine) => {
    const views = byEngine.get(engine) ?? []
    return {
      name: engine?.name ?? "",
      reading: groupsReading(views),
      agents: new Map([...replicasByMember(views)].map(([id, replicas]) => [id, agentsOf(id, replicas)])),
      alarms,
      hasFailedHere:
        engine !== undefined &&
        (own?.trouble !== undefined || failed.some(({ group }) => group.startsWith(engine.prefix)))
    }
  })
}
