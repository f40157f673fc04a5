/** Sorts the observed groups by the engine that runs them. */
import type { GroupsSeen } from "../../engines/core/chooseReadings.ts"
import type { GroupView, ReplicaView } from "../../engines/groups/core/groupView.ts"
import { replicaKey } from "../../engines/groups/core/replicaHealth.ts"
import { groupsReading, replicasById } from "../../engines/groups/groupsReading.ts"
import type { ClusterView } from "./core/clusterView.ts"

/** The groups by engine. `engines` are those beside this agent; the view's first observation is this agent's. */
export const groupsByEngine = (
  { gone, groups, sights: [own] }: ClusterView,
  engines: ReadonlyArray<{ readonly name: string; readonly prefix: string; isHosted?(): boolean }>
): ReadonlyArray<GroupsSeen> => {
  const listed = new Set(own?.groups.map(({ group }) => group))
  const ownReplicas = new Set(
    groups.filter(({ group }) => listed.has(group)).flatMap(({ replicas }) => replicas.map(replicaKey))
  )
  // An engine node may list only the groups of which it has a replica.
  const isPlatform = engines.some((engine) => engine.isHosted?.() === true)
  const isOwn = ({ group, replicas }: GroupView) =>
    isPlatform || listed.has(group) || replicas.some((replica) => ownReplicas.has(replicaKey(replica)))
  const byEngine = Map.groupBy(groups, (view) =>
    isOwn(view) ? engines.find(({ prefix }) => view.group.startsWith(prefix)) : undefined
  )
  const agentsOf = (id: string, replicas: ReadonlyArray<ReplicaView>) => [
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
      agents: new Map([...replicasById(views)].map(([id, replicas]) => [id, agentsOf(id, replicas)])),
      alarms,
      hasFailedHere:
        engine !== undefined &&
        (own?.trouble !== undefined || failed.some(({ group }) => group.startsWith(engine.prefix)))
    }
  })
}
