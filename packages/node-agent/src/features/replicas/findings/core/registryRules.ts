/**
 * These rules report problems of the groups in the registry: with their founding, with their deletion, and with
 * rebuilds that have not helped.
 */
import { fewOf, listed, rule, type Rule, shellLine } from "@coterie/election/rules"

import { isOnProbation } from "../../model/core/lifecycle/codec.ts"
import { stallMillis } from "../../operations/core/followEntry.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import { isBootstrapping } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { awaitedBy } from "../../state/core/tombstones.ts"
import { groupsThat } from "./groupsThat.ts"
import { discardLine } from "./remedies.ts"

/** Why a founding has stopped, and what goes on from here; undefined while it makes progress. */
export const foundingProblem = (group: CoordinatedGroup, { now, cluster }: Round): string | undefined => {
  const founding = group.registered?.founding
  if (founding === undefined || isBootstrapping(group.group, cluster)) return undefined
  const { failure, stalledSince = now } = cluster.bootstraps?.get(group.group) ?? {}
  if (failure === undefined && now - stalledSince < stallMillis) return undefined
  const again = shellLine(["coterie", "group", "create", group.group])
  const next =
    founding.source === "backup"
      ? `give the backup again with ${again} --from FILE`
      : `Coterie begins again after replicas.replaceAfter, and ${again} does so now`
  return `${failure ?? `its first replica on ${founding.node} has no leader`}; ${next}`
}

const foundingStalled = rule({
  code: "replicas.foundingStalled",
  level: "problem",
  detect: groupsThat((group, round) => foundingProblem(group, round) !== undefined),
  summary: ({ first, named }, round) =>
    `the creation of ${named} has stopped (${first.group}: ${foundingProblem(first, round)})`,
  page: {
    meaning: "A new group is not ready, so no client gets its addresses.",
    seen: "Its first replica did not start, or has had no leader for 15 s.",
    remedy:
      "Fix the cause, and repeat `coterie group create`. Only an empty group begins again by itself. `coterie group delete` gives up."
  }
})

const deleting = rule({
  code: "replicas.deleting",
  level: "note",
  detect: ({ cluster }: Round) => {
    const waiting = [...(cluster.entries ?? [])].flatMap(([group, { deletions = [] }]) =>
      deletions.flatMap((one) => awaitedBy(one, group, cluster).map((node) => ({ group, node })))
    )
    const each = (key: "group" | "node") => [...new Set(waiting.map((one) => one[key]))].toSorted()
    return waiting.length === 0 ? [] : [{ members: [], groups: each("group"), nodes: each("node") }]
  },
  summary: ({ groups, nodes }) => `the deletion of ${fewOf(groups)} is waiting for ${listed(nodes)}`,
  page: {
    meaning: "A node may still have a replica of a deleted group. It removes the replica when it returns.",
    seen: "The node has not responded since the deletion, or its host fails to remove the replica.",
    remedy: "Start the node, or decommission it. If it is up, its agent's log says what fails."
  }
})

const brokenAgainIn = ({ replicas, voters }: CoordinatedGroup) =>
  replicas.find(
    (replica) =>
      replica.isBroken === true &&
      isOnProbation(replica) &&
      voters.some((one) => one.name === replica.name && !one.isDead)
  )?.name

const brokenAgain = rule({
  code: "replicas.brokenAgain",
  level: "problem",
  detect: groupsThat((group) => brokenAgainIn(group) !== undefined),
  summary: ({ first, named }) => `a rebuilt voter of ${named} has broken too (${first.group}: ${brokenAgainIn(first)})`,
  remedy: ({ first }) =>
    `read its log and fix the cause; then ${discardLine(first, brokenAgainIn(first) ?? "")} rebuilds it`,
  page: {
    meaning: "A rebuild has not helped, so the cause is probably not in the data. Coterie does not try again.",
    seen: "A host reports a voter as broken that has itself replaced a broken one.",
    remedy: "Read the replica's log, and fix the profile or the disk. `coterie group discard` rebuilds it."
  }
})

export const denialOf = ({ group }: CoordinatedGroup, { cluster }: Round) =>
  [...cluster.nodes.values()].flatMap(({ denied }) => denied?.find((one) => one.group === group) ?? [])[0]

export const permissionMissing = rule({
  code: "replicas.permissionMissing",
  level: "problem",
  detect: groupsThat((group, round) => denialOf(group, round) !== undefined),
  summary: ({ named }) =>
    `the agents cannot repair or move ${named}, because they lack the permission to change members`,
  remedy: ({ first }, round) => `for ${first.group}, ${denialOf(first, round)?.remedy}`,
  page: {
    meaning: "The group may work, but a lost replica would not be rebuilt.",
    seen: "etcd has authentication enabled, and the agents have no user there with the role `root`. They check this at least every fourth `replicas.interval`.",
    remedy:
      "Add `backend.username` to the group with `etcdctl user add`, and grant it the role `root`. With `replicas.host.createAccount`, new groups get that user."
  }
})

export const registryRules: ReadonlyArray<Rule<Round>> = [foundingStalled, deleting, brokenAgain, permissionMissing]
