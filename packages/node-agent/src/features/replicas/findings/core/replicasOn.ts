/** Says what the drain of a node waits for. */
import { plural } from "@coterie/election/rules"

import type { Workload } from "../../../drain/responses.ts"
import { isSuspended } from "../../model/core/groupSettings.ts"
import { isKept } from "../../model/core/lifecycle/ReplicaState.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import { nodeOfMember } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { obstacleOf } from "./overview.ts"
import { discardLine } from "./remedies.ts"

/** A restart's drain moves no replica. `drained` may hold drains that are only being checked. */
export const replicasOn = (
  node: string,
  drained: ReadonlyArray<string>,
  { cluster, policy }: Round
): ReadonlyArray<Workload> => {
  const own = cluster.nodes.get(node)
  if (own?.hasTurn === true) return []
  const takers = [...cluster.nodes.values()].filter(
    ({ id, isListed, state }) => isListed && state !== "dead" && !drained.includes(id)
  )
  const held = [...cluster.groups.values()].filter(
    (group) =>
      [...group.members, ...group.replicas, ...group.intents].some((one) => one.node === node) ||
      cluster.beginning.get(group.group)?.to === node ||
      // Only a node whose host lists its replicas can show that it has no part in a group that cannot be read.
      (group.members.length === 0 && own?.state !== "up" && mayHaveMemberOn(node, group, cluster))
  )
  const keptOn = ({ identity, states, members, replicas }: CoordinatedGroup): string | undefined => {
    const here = [...members, ...replicas].filter((one) => one.node === node)
    return identity !== undefined && here.every(({ name }) => isKept(states.get(name))) ? here[0]?.name : undefined
  }
  // The sentence names one group, so that it stays short and its command runs as it is.
  const [discard] = held.flatMap((group) => {
    const name = keptOn(group)
    return name === undefined || group.wanted === undefined ? [] : discardLine(group, name)
  })
  const whyStays = (group: CoordinatedGroup) => {
    const { voters, wanted } = group
    if (wanted === undefined) return "the host's wanted() omits their groups: name them there, or delete them"
    if (policy.mode === "advise") return "the agents only advise: set replicas.mode: act"
    if (isSuspended(group.registered)) return `group ${group.group} is suspended: raise its --max-size, or delete it`
    if (keptOn(group) !== undefined)
      return `Coterie keeps a replica that may hold the only copy of some writes: if you don't need them, run ${discard}`
    const seats = takers.length + voters.filter((voter) => voter.node === undefined).length
    const isVoter = voters.some((voter) => voter.node === node)
    return isVoter && seats < wanted ? "too few other nodes can take them: add a node, or undrain one" : undefined
  }
  return [...Map.groupBy(held, whyStays)].map(([stays, groups]) => {
    const obstacles = groups.map(obstacleOf)
    const isStuck = stays === undefined && !obstacles.includes(undefined)
    const waitsFor = isStuck ? `${groups[0]?.group}: ${obstacles[0]}` : undefined
    return { kind: "replicas", name: plural(groups.length, "replica"), count: groups.length, stays, waitsFor }
  })
}

const mayHaveMemberOn = (node: string, { identity }: CoordinatedGroup, { nodes }: Round["cluster"]): boolean =>
  identity?.members.some((name) => nodeOfMember(name, nodes) === node) ?? true
