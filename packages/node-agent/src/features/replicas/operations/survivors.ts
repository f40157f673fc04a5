/** Finds the replicas from which a group can be recovered, and says what each choice gives up. */
import { listed } from "@coterie/election/rules"
import { Effect } from "effect"

import type { ReplicaRequest } from "../model/coordinatorCalls.ts"
import { union } from "../model/core/groupIds.ts"
import { isOutsider } from "../model/core/lifecycle/endedIds.ts"
import { type ReportedReplica, votersKnownTo } from "../model/core/lifecycle/ReplicaState.ts"
import { describeHealth } from "../model/core/replicaHealth.ts"
import { refuse } from "../model/errors.ts"
import type { GroupChange } from "../model/responses.ts"
import type { GroupTools } from "../reconciler/GroupTools.ts"
import { healthIn, responds } from "../state/core/ClusterState.ts"
import type { CoordinatedGroup, GroupSnapshot } from "../state/core/groupStatus.ts"
import { holdOf } from "../state/core/holds.ts"
import { recoverFrom } from "./core/commandLines.ts"
import { idOf, isMeant } from "./preconditions.ts"

/** The replicas that pass the test, or all of them if none does. */
const preferring = (all: ReadonlyArray<ReportedReplica>, test: (replica: ReportedReplica) => boolean) =>
  all.some(test) ? all.filter(test) : all

/** A replica that has never listed any voters has no data, such as the leftover of a recovery that was cut off. */
const candidatesIn = ({ status, cluster }: GroupSnapshot): ReadonlyArray<ReportedReplica> => {
  const reachable = status.replicas.filter(({ node }) => responds(cluster.nodes.get(node)))
  const withData = reachable.filter((replica) => votersKnownTo(replica) !== undefined)
  const isOutdone = (replica: ReportedReplica) =>
    !withData.includes(replica) && withData.some(({ node }) => node === replica.node)
  return reachable.filter((replica) => !isOutdone(replica))
}

export const survivorOn = Effect.fnUntraced(function* (request: ReplicaRequest, snapshot: GroupSnapshot) {
  const { registered, group, identity } = snapshot.status
  const named = candidatesIn(snapshot).filter(isMeant(request, snapshot.status))
  const from = request.node
  const current = preferring(named, (replica) => !isOutsider(replica, registered))
  const [survivor, ...more] = preferring(current, ({ name }) => identity?.members.includes(name) === true)
  if (survivor === undefined) return yield* refuse(`no responding node reports a replica of group ${group} on ${from}`)
  if (more.length === 0) return survivor
  const names = listed(named.map(({ name }) => name))
  return yield* refuse(`${from} has the replicas ${names} of group ${group}; give a replica's name instead`)
})

/**
 * The members whose logs can be read, the most recent first. Logs of different ids cannot be compared, so all have the
 * id of `like`, or else the latest.
 */
const byRecency = Effect.fnUntraced(function* (snapshot: GroupSnapshot, { nodes }: GroupTools, like?: string) {
  const { conflicts, registered, group } = snapshot.status
  const all = candidatesIn(snapshot)
  const ids = [...(registered?.earlier?.ids ?? []), registered?.id]
  const rankOf = ({ name, spec }: ReportedReplica) => (name === like ? ids.length : ids.indexOf(spec?.id))
  const [first] = all.toSorted((one, other) => rankOf(other) - rankOf(one))
  const current = all.filter(({ spec }) => spec?.id === first?.spec?.id)
  const members = preferring(current, ({ name }) => !conflicts.has(name))
  const read = ({ name, node }: ReportedReplica) =>
    Effect.match(nodes.lastEntry(node, { group, name }), {
      onSuccess: (last) => (last === null ? [] : [{ name, node, ...last }]),
      onFailure: () => []
    })
  const logs = yield* Effect.forEach(members, read, { concurrency: "unbounded" })
  return logs.flat().toSorted((one, other) => other.term - one.term || other.index - one.index)
})

const damageOf = (name: string, { cluster, status: { group } }: GroupSnapshot): ReadonlyArray<string> => {
  const health = healthIn(cluster, { group, name })
  return health.state === "damaged" ? [describeHealth(name, health)] : []
}

export const whatIsGivenUp = Effect.fnUntraced(function* (
  survivor: string,
  snapshot: GroupSnapshot,
  tools: GroupTools
) {
  const { group } = snapshot.status
  const logs = yield* byRecency(snapshot, tools, survivor)
  const best = logs[0]
  const own = logs.find(({ name }) => name === survivor)
  const isBehind = best && own && (best.term > own.term || best.index > own.index)
  const hold = holdOf(snapshot.status)
  return [
    ...(hold === undefined ? [] : [`warning: a recovery does not change this: ${hold}`]),
    `group ${group} continues from a copy of ${survivor}, under a new id`,
    ...writesGivenUp([survivor], snapshot.status),
    ...damageOf(survivor, snapshot),
    ...(isBehind === true ? [`${best.name} on ${best.node} has a more recent log than ${survivor}`] : []),
    "Coterie stops the old replicas, and keeps their data until you discard them",
    "old voters that cannot reach a surviving agent may still serve: switch them off, or take them out of your clients' lists"
  ]
})

/** What `recover` says without `--from`. It changes nothing. */
export const nameSurvivor = Effect.fnUntraced(function* (snapshot: GroupSnapshot, tools: GroupTools) {
  const { registered, group, replicas } = snapshot.status
  const hold = holdOf(snapshot.status)
  if (hold !== undefined) return yield* refuse(hold)
  const logs = yield* byRecency(snapshot, tools)
  const best = logs.find(({ name }) => damageOf(name, snapshot).length === 0) ?? logs[0]
  if (best === undefined) {
    const nodes = union(candidatesIn(snapshot).map(({ node }) => node))
    return yield* refuse(
      nodes.length === 0
        ? `no responding node has a replica of group ${group}; start one of its nodes, or restore a backup`
        : `no log of group ${group} can be read; choose ${listed(nodes, "or")} with --from`
    )
  }
  const isOld = replicas.some((replica) => replica.name === best.name && isOutsider(replica, registered))
  const sentences = [
    ...(isOld ? ["these replicas are from before the last recovery, and lack all writes since then"] : []),
    ...logs.map(({ index, name, node, term }) => `${name} on ${node}: term ${term}, index ${index}`),
    ...logs.flatMap(({ name }) => damageOf(name, snapshot)),
    `${best.node} has the most recent log${best === logs[0] ? "" : " of the undamaged replicas"}; if the other voters are gone for good, run ${recoverFrom(group, isOld ? best.name : best.node)}`
  ]
  return { group, id: idOf(snapshot.status), isDone: false, sentences } satisfies GroupChange
})

export const writesGivenUp = (survivors: ReadonlyArray<string>, { identity, replicas }: CoordinatedGroup) => {
  const names = replicas.map(({ name }) => name)
  const others = union(identity?.members ?? [], names).filter((name) => !survivors.includes(name))
  return others.length === 0
    ? []
    : [`this gives up every write that only ${listed(others)} ${others.length === 1 ? "has" : "have"}`]
}
