/** The checks that come before a change to a group. A refusal changes nothing. */
import { listed } from "@coterie/election/rules"
import { Effect } from "effect"

import { isValidCount, union } from "../model/core/groupIds.ts"
import { refuse } from "../model/errors.ts"
import { type ActiveRound, snapshotOf } from "../reconciler/GroupTools.ts"
import { whyUnable } from "../scheduler/core/explainTargets.ts"
import { runsProfile, takesReplicas } from "../scheduler/core/filters.ts"
import type { ClusterState } from "../state/core/ClusterState.ts"

/** The list, unless the host's `wanted` owns this group or all of them. */
export const registryFor = Effect.fnUntraced(function* (group: string, { tools }: ActiveRound) {
  const { registered, wanted } = (yield* snapshotOf(group, tools)).status
  const isHosts = wanted !== undefined && registered === undefined
  if (tools.registry !== undefined && !isHosts) return tools.registry
  const owned = tools.registry === undefined ? "the list of groups" : `group ${group}`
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
export const enoughNodes = Effect.fnUntraced(function* (
  replicas: number,
  profile: string,
  { nodes }: ClusterState
) {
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
