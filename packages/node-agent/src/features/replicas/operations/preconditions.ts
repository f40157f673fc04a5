/** The checks that come before a change to a group. A refusal changes nothing. */
import { listed } from "@coterie/election/rules"
import { Effect } from "effect"

import type { DeleteRequest, ReplicaRequest } from "../model/coordinatorCalls.ts"
import { isValidCount, union } from "../model/core/groupIds.ts"
import { isKept } from "../model/core/lifecycle/ReplicaState.ts"
import { noSuchGroup, refuse } from "../model/errors.ts"
import { type ActiveRound, type GroupTools, refreshNodes, snapshotOf } from "../reconciler/GroupTools.ts"
import { whyUnable } from "../scheduler/core/explainTargets.ts"
import { runsProfile, takesReplicas } from "../scheduler/core/filters.ts"
import type { ClusterState } from "../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../state/core/groupStatus.ts"
import { deleteLine } from "./core/commandLines.ts"

/** The registry, unless the host's `wanted` owns this group or all of them. */
export const registryFor = Effect.fnUntraced(function* (group: string, { tools }: ActiveRound) {
  const { registered, wanted } = (yield* snapshotOf(group, tools)).status
  const isHosts = wanted !== undefined && registered === undefined
  if (tools.registry !== undefined && !isHosts) return tools.registry
  const owned = tools.registry === undefined ? "the registry of groups" : `group ${group}`
  return yield* refuse(`the wanted() of this program's own host owns ${owned}; change it there`)
})

/** A first replica is of no use unless the agents may then grow its group. */
export const tokenToAct = ({ policy, tools: { token } }: ActiveRound) => {
  if (policy.mode !== "act" || token === undefined)
    return Effect.fail(refuse("the agents only advise; set replicas.mode: act"))
  if (policy.isPaused) return Effect.fail(refuse("the agents are paused; run coterie resume first"))
  return policy.unreadable === undefined ? Effect.succeed(token) : Effect.fail(refuse(policy.unreadable))
}

export const checkCount = (replicas: number) =>
  isValidCount(replicas) ? Effect.void : Effect.fail(refuse(`a group has 3 to 15 replicas, not ${replicas}`))

/** The nodes that could take a replica of the profile. */
export const enoughNodes = Effect.fnUntraced(function* (replicas: number, profile: string, { nodes }: ClusterState) {
  const all = [...nodes.values()]
  const profiles = union(...all.map((node) => node.profiles ?? []))
  if (!profiles.includes(profile))
    return yield* refuse(
      `no node can run the profile ${profile}; ${profiles.length > 0 ? `the nodes have ${listed(profiles)}; ` : ""}check replicas.profiles, and that its program is installed`
    )
  const able = all.filter((node) => takesReplicas(node) && runsProfile(node, profile)).map(({ id }) => id)
  if (able.length >= replicas) return able
  const which = able.length === 0 ? "none" : `only ${listed(able)}`
  const reasons = whyUnable(profile, { nodes })
  return yield* refuse(
    `${replicas} replicas need ${replicas} nodes with the profile ${profile}, and ${which} can take one; ${reasons.length === 0 ? "add a node" : reasons.join("; ")}`
  )
})

/**
 * A request must have an id that the operator has seen, so that a retry cannot hit a successor. The first id is the one
 * to show.
 */
export const checkId = ({ dryRun, group, id }: DeleteRequest, ids: ReadonlyArray<string | undefined>) => {
  if (id === undefined ? dryRun === true || ids[0] === undefined : ids.includes(id)) return Effect.void
  const has = ids[0] === undefined ? "no id" : `the id ${ids[0]}`
  const given = id === undefined ? "none" : `the id ${id}`
  return Effect.fail(
    refuse(`group ${group} has ${has}, and the request has ${given}; a dry run returns the current one`)
  )
}

export const idOf = ({ identity, registered }: CoordinatedGroup) => registered?.id ?? identity?.id

/** The group by fresh reports, for `recover` and `discard`. Only a recovery can adopt a group that the registry omits. */
export const checkedSnapshot = Effect.fnUntraced(function* (request: ReplicaRequest, tools: GroupTools) {
  const { action, group, node } = request
  const holders = (yield* snapshotOf(group, tools)).status.replicas.map((replica) => replica.node)
  yield* refreshNodes(group, tools, [node ?? "", ...holders])
  const { cluster, status } = yield* snapshotOf(group, tools)
  if (status.wanted === undefined) {
    if (status.replicas.length === 0) return yield* noSuchGroup(group)
    if (tools.registry === undefined || status.replicas.every(({ spec }) => spec === undefined))
      return yield* refuse(`the host's wanted() omits group ${group}, so Coterie leaves it alone`)
    if (action === "discard")
      return yield* refuse(`the registry omits group ${group}; ${deleteLine(group)} removes its replicas`)
  }
  yield* checkId(node === undefined ? { ...request, dryRun: true } : request, [idOf(status), status.identity?.id])
  return { cluster, status }
})

/**
 * Whether the request means this replica. A kept replica may be named as its node, and that name must not choose its
 * successor there.
 */
export const isMeant =
  ({ node: word = "", replica }: ReplicaRequest, { states }: CoordinatedGroup) =>
  ({ name, node }: { readonly name: string; readonly node?: string | undefined }): boolean =>
    (replica ?? name) === name && (word === name || (word === node && !isKept(states.get(word))))
