/** What to do about a server that is gone. The usual advice, to start it or remove it, can lose a shard's data. */
import type { EngineMember } from "@coterie/election"

import { isCutOff, isReachedByPeers } from "./facts/bus.ts"
import type { ClusterFacts, ClusterServer, ClusterShard } from "./facts/ClusterFacts.ts"
import { awaitsFullSync, successorIn } from "./facts/replication.ts"
import { answers, shardOf } from "./facts/serverFacts.ts"
import { beforeClusterFix } from "./rules/openSlots.ts"
import { checkItsDir } from "./rules/syncFaults.ts"
import { clusterCommand } from "./valkeyCommands.ts"

/** The command that removes an unreachable server, or a remedy in place of the usual one. */
export const adviceFor = (
  facts: ClusterFacts,
  server: ClusterServer
): Pick<EngineMember, "remedy" | "removeCommand"> => {
  const { cause = "loading" } = server.failure ?? {}
  if (server.isStandalone) return { remedy: "restart it with cluster-enabled yes" }
  if (answers(server) || server.isOutOfReach || ["certificate", "loading", "login"].includes(cause)) return {}
  const isReplaced = cause === "staleAddress" || cause === "otherCluster"
  const shard = shardOf(facts, server)
  if (shard?.primary === server) return { remedy: primaryRemedy(facts, shard, isReplaced) }
  const remedy = shard && replicaRemedy(shard, server)
  if (remedy !== undefined) return { remedy }
  const removeCommand = forget(facts, server)
  return isReplaced && removeCommand !== undefined
    ? { removeCommand, remedy: `unless it will come back with its nodes.conf, forget it: ${removeCommand}` }
    : { removeCommand }
}

const replicaRemedy = (shard: ClusterShard, server: ClusterServer): string | undefined => {
  if (isSuperseded(shard, server))
    return `don't start it until the other servers reach ${shard.primary.name}: that server has taken over, so writes to ${server.name} would be lost`
  return server.failure?.cause === "timedOut" && awaitsFullSync(shard, server)
    ? `it has requested a full sync from its primary, and has not finished it; ${checkItsDir}`
    : undefined
}

/**
 * A stopped primary learns of its successor from the other servers. If they have not heard of it either, it serves its
 * old slots again.
 */
const isSuperseded = ({ primary }: ClusterShard, { node }: ClusterServer): boolean =>
  answers(primary) && isCutOff(primary) && node.slots.length > 0

const primaryRemedy = (facts: ClusterFacts, shard: ClusterShard, isReplaced: boolean): string | undefined => {
  const { answering, client } = facts
  if (isReachedByPeers(shard.primary) === true && !isReplaced) return undefined
  const start =
    shard.primary.failure?.cause === "refused" ? "start it" : "check its host, its process and the network to it"
  const find = isReplaced ? "bring it back with its nodes.conf" : start
  const successor = successorIn(shard)
  const bounds = fewBounds(shard)
  if (successor === undefined)
    return `${find}${shard.replicas.length === 0 ? "; if it is" : ", but if it has lost its data, back up its replicas first, because it would empty them; if they are all"} gone for good, ${beforeClusterFix(facts)}run CLUSTER FORGET ${shard.primary.id} on every server, CLUSTER MEET the server that has its data or a new one, and assign the slots, which loses the keys that no server has: on a new one CLUSTER ADDSLOTSRANGE ${bounds}, or else ${client} --cluster fix ${answering[0]?.address ?? "HOST:PORT"}`
  return successor.answer.summary.keys === 0
    ? find
    : `${find}, but if it would come back without its data, promote ${successor.name} first: an empty primary empties its replicas`
}

const fewBounds = ({ ranges }: ClusterShard): string =>
  ranges.length > 4 ? "FIRST LAST..." : ranges.map(({ first, last }) => `${first} ${last}`).join(" ")

/** Since Redis 7.2 one server tells the others. */
const forget = ({ answering, client }: ClusterFacts, server: ClusterServer): string | undefined => {
  const knowing = answering
    .filter(({ id, node }) => node.primaryId !== server.id && server.opinions.some(({ of }) => of === id))
    .toSorted((a, b) => Number(a.node.primaryId !== undefined) - Number(b.node.primaryId !== undefined))
  const isSpread = !knowing.some(({ answer }) => answer.summary.version.startsWith("Redis 7.0."))
  const commands = (isSpread ? knowing.slice(0, 1) : knowing).map((at) =>
    clusterCommand(client, at, `FORGET ${server.id}`)
  )
  return commands.join(" && ") || undefined
}
