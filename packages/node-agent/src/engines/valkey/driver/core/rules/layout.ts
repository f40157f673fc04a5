/** Shards that lack a replica, replicas that follow the wrong server, and settings that the whole cluster should share. */
import { differences, fewOf, rule } from "@coterie/election/rules"

import type { ClusterFacts, ClusterServer, ClusterShard } from "../facts/ClusterFacts.ts"
import { replicaState } from "../facts/replication.ts"
import { type Answering, answers, moment, shardOf } from "../facts/serverFacts.ts"
import { addReplica, clusterCommand } from "../valkeyCommands.ts"
import { beforeSync } from "./replication.ts"

const isStaying = ({ marks }: ClusterServer): boolean => marks?.isDrained !== true

/** A server that restarts without its nodes.conf leaves such an entry behind, and never fills it again. */
const isGhost = (server: ClusterServer): boolean =>
  !answers(server) && server.node.flags.includes("noaddr") && server.replicatesFrom === undefined

const bareShards = ({ shards }: ClusterFacts): ReadonlyArray<ClusterShard> =>
  shards.filter(({ primary, replicas }) => answers(primary) && isStaying(primary) && replicas.every(isGhost))

/** A drained primary that has become a replica does not show that the cluster is meant to have replicas. */
const usesReplicas = ({ shards }: ClusterFacts): boolean => shards.some(({ replicas }) => replicas.some(isStaying))

const noReplicas = rule({
  code: "valkey.noReplicas",
  level: "note",
  detect: (facts: ClusterFacts) =>
    usesReplicas(facts)
      ? []
      : bareShards(facts)
          .slice(0, 1)
          .map(({ primary }) => ({ members: [], primary })),
  summary: (_, { shards }) => {
    const hasNone = shards.every(({ primary, replicas }) => !isStaying(primary) || replicas.every(isGhost))
    return `${hasNone ? "no shard has a replica" : "only drained servers are replicas"}, so the slots of a failed primary go unserved`
  },
  remedy: ({ primary }, { client }) => `to add one: ${addReplica(client, primary)}`,
  page: {
    meaning: "No shard has a replica, so the slots of a failed primary go unserved until it returns.",
    seen: "`CLUSTER NODES` shows no replica, or only drained ones.",
    remedy: "Add replicas with `--cluster add-node`."
  }
})

/** Second replicas, and empty primaries, such as a replica that has come back without its data and was added again. */
const spareServers = ({ answering, shards }: ClusterFacts): ReadonlyArray<ClusterServer> => [
  ...shards
    .filter(({ primary }) => isStaying(primary))
    .flatMap((shard) =>
      shard.replicas
        .filter((replica) => answers(replica) && replicaState(shard, replica) === "current" && isStaying(replica))
        .slice(1)
    ),
  ...answering.filter(
    (server) =>
      server.primaryId === undefined &&
      server.node.slots.length === 0 &&
      server.answer.summary.keys === 0 &&
      isStaying(server)
  )
]

const missingReplica = rule({
  code: "valkey.missingReplica",
  level: "problem",
  detect: (facts: ClusterFacts) => {
    const spares = spareServers(facts)
    return (usesReplicas(facts) ? bareShards(facts) : []).map(({ primary, replicas }, index) => ({
      members: [primary.name],
      primary,
      hasGhosts: replicas.length > 0,
      spare: spares[index]
    }))
  },
  summary: ({ hasGhosts, primary }) =>
    `primary ${primary.name} has no replica${hasGhosts ? " at a known address" : ", though other shards have"}`,
  remedy: ({ hasGhosts, primary, spare }, { client, followers }) => {
    const add = spare === undefined ? `add one: ${addReplica(client, primary)}` : "give it a spare server"
    // A forgotten replica goes on replicating.
    const outsider = hasGhosts ? undefined : followers.find(({ primaryId }) => primaryId === primary.id)
    return outsider === undefined
      ? add
      : `${outsider.address} replicates it from outside the cluster: run coterie check at that address, or ${add}`
  },
  command: ({ primary, spare }, { client }) => spare && clusterCommand(client, spare, `REPLICATE ${primary.id}`),
  page: {
    meaning: "A shard has no replica, though others have. If its primary fails, its slots go unserved.",
    seen: "`CLUSTER NODES` shows no replica of the primary, or only ones whose address the cluster has dropped.",
    remedy:
      "Have a spare server follow the primary with `CLUSTER REPLICATE`, or add a server with `--cluster add-node`."
  }
})

/** A running primary may have replicas before it gets slots. */
const followsRunningPrimary = ({ answering }: ClusterFacts, replica: ClusterServer): boolean =>
  answering.some(({ id, primaryId }) => id === replica.primaryId && primaryId === undefined)

/** `primary` is undefined for a replica of a server that has lost its slots and is gone, and for replicas of each other. */
const strayReplicas = (facts: ClusterFacts) =>
  facts.answering.flatMap(
    (replica): ReadonlyArray<{ replica: Answering<ClusterServer>; primary?: Answering<ClusterServer> }> => {
      if (replica.primaryId === undefined) return []
      const primary = shardOf(facts, replica)?.primary
      if (primary === undefined) return followsRunningPrimary(facts, replica) ? [] : [{ replica }]
      return answers(primary) && primary !== replica && primary.id !== replica.primaryId ? [{ replica, primary }] : []
    }
  )

const wrongPrimary = rule({
  code: "valkey.wrongPrimary",
  level: "problem",
  lasts: moment,
  explains: ["copy.cutOff"],
  detect: (facts: ClusterFacts) =>
    strayReplicas(facts).map(({ primary, replica }) => ({ members: [replica.name], primary, replica })),
  summary: ({ primary, replica }) =>
    primary === undefined
      ? `replica ${replica.name} follows no primary that owns slots`
      : `replica ${replica.name} of ${primary.name} follows another server, so it cannot take over`,
  remedy: ({ primary, replica }) =>
    primary === undefined
      ? `${replica.answer.summary.keys > 0 ? "back it up, because it may have the only copy of its keys; then " : ""}have it follow one`
      : `${beforeSync(primary, replica)}have it follow ${primary.name}`,
  command: ({ primary, replica }, { client, shards }) => {
    const [neediest] = shards
      .filter((shard) => answers(shard.primary))
      .toSorted((a, b) => a.replicas.length - b.replicas.length)
    const chosen = primary ?? neediest?.primary
    return chosen && clusterCommand(client, replica, `REPLICATE ${chosen.id}`)
  },
  page: {
    meaning:
      "A replica follows another replica, or a server that is gone and owns no slots. It cannot take over from any primary.",
    seen: "Its own line of `CLUSTER NODES` names the server that it follows.",
    remedy:
      "Have it follow a primary with `CLUSTER REPLICATE`. That drops its keys, so back it up first if they may be the only copy."
  }
})

const clusterSettings = [
  "cluster-allow-reads-when-down",
  "cluster-databases",
  "cluster-node-timeout",
  "cluster-require-full-coverage"
]

const clusterSettingsDiffer = rule({
  code: "valkey.clusterSettingsDiffer",
  level: "note",
  detect: ({ answering }: ClusterFacts) =>
    differences(
      answering.map(({ answer, name }) => ({
        name,
        settings: Object.fromEntries(clusterSettings.map((setting) => [setting, answer.settings?.[setting]]))
      }))
    ).map(({ odd, setting, sides }) => ({ members: odd, subject: setting, usual: sides[0]?.value })),
  summary: ({ members, subject, usual }) => `${subject} is ${usual} on the other servers, but not on ${fewOf(members)}`,
  remedy: "give all servers the same value, and keep it with CONFIG REWRITE",
  page: {
    meaning:
      "The servers differ in a setting that the whole cluster should share, so they would react differently to the same failure. That is normal during a rolling change.",
    seen: "Coterie compares `cluster-node-timeout` and `cluster-allow-reads-when-down`. `coterie check` adds `cluster-require-full-coverage` and `cluster-databases`. That needs `+config|get`.",
    remedy:
      "Give all servers the same value with `CONFIG SET`, and keep it with `CONFIG REWRITE`. `cluster-databases` needs a restart."
  }
})

export const layoutRules = [wrongPrimary, missingReplica, noReplicas, clusterSettingsDiffer]
