/**
 * Decides when the agents give a damaged voter up by themselves. Until then it keeps its seat, and still counts towards
 * the majority.
 */
import { shellLine } from "@coterie/election/rules"

import { isOnProbation } from "../../model/core/lifecycle/codec.ts"
import { makeTargetFilter, penaltyOf, takesReplicas } from "../../scheduler/core/filters.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import { type CoordinatedGroup, damagedVoters } from "../../state/core/groupStatus.ts"

/** The group's first damaged voter that is not discarded yet, and what keeps it from being rebuilt. */
export const nextRebuild = (group: CoordinatedGroup, round: Round) => {
  const waiting = damagedVoters(group).filter(({ name }) => group.identity?.discarded.includes(name) !== true)
  const all = waiting.map(({ name }) => ({ name, hold: holdOf(name, group, round) }))
  return all.find(({ hold }) => hold === undefined) ?? all[0]
}

const holdOf = (name: string, status: CoordinatedGroup, { cluster, policy }: Round): string | undefined => {
  const { group, replicas, voters } = status
  const sound = voters.filter(({ health, isUp }) => isUp && health?.state !== "damaged")
  if (2 * damagedVoters(status).length >= voters.length)
    return `too few voters are undamaged; run coterie group restore ${group} with a backup that is not suspect`
  if (2 * sound.length <= voters.length) return "too few sound voters respond; start the others"
  if (replicas.some((one) => one.name === name && isOnProbation(one)))
    return `it was rebuilt less than a day ago; fix the cause, and run ${shellLine(["coterie", "group", "discard", group, name])}`
  if (!hasPlace(name, status, cluster)) return "no node can take its successor; add a machine, or free some space"
  if (policy.mode !== "act") return "the agents only advise; set replicas.mode: act"
  if (policy.isPaused) return "the agents are paused; run coterie resume"
  return voters.some(({ node = "" }) => cluster.nodes.get(node)?.hasTurn === true)
    ? "one of the group's nodes is being restarted"
    : policy.unreadable
}

/** Its own node will do. */
const hasPlace = (name: string, group: CoordinatedGroup, cluster: Round["cluster"]): boolean => {
  const replicas = group.voters.flatMap((one) => (one.name === name ? [] : (one.node ?? [])))
  const filter = makeTargetFilter(cluster)
  const wanted = group.wanted ?? 0
  const fits = (to: string) =>
    penaltyOf(filter({ group, wanted, replicas, from: undefined, to, isRepair: true, arrivingBytes: () => 0 })) <
    Infinity
  return (
    replicas.length >= wanted ||
    [...cluster.nodes.values()].some(
      (node) => takesReplicas({ ...node, hasTurn: false }) && !replicas.includes(node.id) && fits(node.id)
    )
  )
}
