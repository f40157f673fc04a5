/** Failovers that have not happened, or would not. */
import { rule } from "@coterie/election/rules"

import { hasLostContact } from "../facts/addresses.ts"
import { hasFailed, hasRun } from "../facts/bus.ts"
import type { ClusterFacts, ClusterServer } from "../facts/ClusterFacts.ts"
import { failoverOf } from "../facts/failover.ts"
import { isLinked } from "../facts/replication.ts"
import { type Answering, answers, countOf, fieldOf } from "../facts/serverFacts.ts"
import { clusterCommand, serverCommand } from "../valkeyCommands.ts"

const obstacles = {
  tooFewVoters: "too few primaries with slots are left to vote",
  primaryForgotten: "other primaries have forgotten the failed one",
  replicaUnheard: "it is not in contact with enough primaries",
  disabled: "cluster-replica-no-failover is set"
}

const gaps = {
  neverSynced: "the replica has not synced since it started; ",
  lostLinkEarlier: "the replica lost its link before the primary failed; "
}

const noFailover = rule({
  code: "valkey.noFailover",
  level: "outage",
  detect: (facts: ClusterFacts) =>
    facts.shards.flatMap((shard) => {
      const { primary } = shard
      // The primary may only have moved, and a takeover would give the shard two.
      const failover = hasFailed(primary) && !hasLostContact(facts) ? failoverOf(facts, shard) : undefined
      if (failover === undefined || failover.isUnderWay) return []
      const lacksVotes = failover.obstacle === "tooFewVoters" || failover.obstacle === "primaryForgotten"
      return [{ ...failover, members: [primary.name], primary, lacksVotes }]
    }),
  summary: ({ obstacle, primary, successor }) =>
    `replica ${successor.name} has not taken over from ${primary.name}${obstacle === undefined ? "" : `, because ${obstacles[obstacle]}`}`,
  remedy: ({ lacksVotes, obstacle, staleness, successor }) => {
    if (obstacle === "replicaUnheard") return undefined
    const isEmpty = successor.answer.summary.keys === 0
    const ifCutOff = lacksVotes ? "if it is not merely cut off, " : ""
    const condition = staleness !== undefined || isEmpty ? "only if that is impossible, " : ifCutOff
    return `${staleness === undefined ? "" : gaps[staleness]}bring the primary back with its data, or ${condition}promote the replica, which ${isEmpty ? "has no keys" : "lacks any writes since its link broke"}`
  },
  command: ({ lacksVotes, obstacle, successor }, { client }) =>
    obstacle === "replicaUnheard"
      ? undefined
      : clusterCommand(client, successor, lacksVotes ? "FAILOVER TAKEOVER" : "FAILOVER FORCE"),
  page: {
    meaning:
      "A primary has failed, and no replica has taken over. Either something prevents that, or it has taken 2 s longer than one and a half times `cluster-node-timeout`.",
    seen: "`CLUSTER NODES` shows the flag `fail` or `fail?` on a primary that does not answer and still owns its slots.",
    remedy:
      "Bring the primary back with its data. Or run `CLUSTER FAILOVER FORCE` on the replica, which loses the writes that it lacks. Without a majority of the primaries that takes `TAKEOVER`, which is safe only if the others are not merely cut off. If a replica has taken over and is cut off, leave the former primary stopped until the bus works: the others would let it serve, and its writes would be lost."
  }
})

const failoverDisabled = rule({
  code: "valkey.failoverDisabled",
  level: "problem",
  detect: ({ shards }: ClusterFacts) =>
    shards.flatMap(({ primary, replicas }) => {
      const replica = replicas.find(answers)
      return replica === undefined || !answers(primary) || replicas.some(({ mayFailOver }) => mayFailOver)
        ? []
        : [{ members: [replica.name], primary, replica }]
    }),
  summary: ({ primary, replica }) =>
    `no replica would take over from ${primary.name}: ${replica.name} has cluster-replica-no-failover set`,
  remedy: "allow it",
  command: ({ replica }, { client }) => serverCommand(client, replica, "CONFIG SET cluster-replica-no-failover no"),
  page: {
    meaning: "Every replica of a shard has `cluster-replica-no-failover` set, so none would take over by itself.",
    seen: "`CLUSTER NODES` shows the flag `nofailover`.",
    remedy: "Set `cluster-replica-no-failover no` on at least one replica."
  }
})

const tooFewPrimaries = rule({
  code: "valkey.tooFewPrimaries",
  level: "note",
  detect: ({ shards }: ClusterFacts) =>
    shards.length < 3 && shards.some(({ replicas }) => replicas.length > 0) ? [{ members: [] }] : [],
  summary: () => "with fewer than 3 primaries that own slots, no replica takes over by itself",
  remedy: "add a shard",
  page: {
    meaning:
      "A replica needs the votes of most primaries that own slots. With fewer than three, no majority is left when one fails.",
    seen: "`CLUSTER NODES` shows replicas, and fewer than three primaries with slots.",
    remedy: "Add a shard, and move slots to it."
  }
})

/** A primary that was neither given its slots nor promoted since it started has them from its nodes.conf. */
const hasRestartedEmpty = ({ answering, shards }: ClusterFacts, primary: Answering<ClusterServer>): boolean => {
  const { answer } = primary
  const uptime = countOf(answer, "uptime_in_seconds")
  const hasLoaded =
    countOf(answer, "rdb_last_load_keys_loaded") > 0 ||
    (fieldOf(answer, "aof_enabled") === "1" && answer.summary.keys > 0)
  if (uptime >= 3600 || hasLoaded || fieldOf(answer, "second_repl_offset") !== "-1") return false
  const others = shards.flatMap((shard) => (shard.primary === primary ? [] : (shard.primary.answer ?? [])))
  return (
    !hasRun(primary, "addslots", "addslotsrange", "setslot", "syncslots", "migration") &&
    answering.some((other) => countOf(other.answer, "uptime_in_seconds") > uptime + 2) &&
    others.length > 0 &&
    others.every(({ summary }) => summary.keys >= 10 * (answer.summary.keys + 1))
  )
}

const restartedEmpty = rule({
  code: "valkey.restartedEmpty",
  level: "problem",
  detect: (facts: ClusterFacts) =>
    facts.shards.flatMap(({ primary, replicas }) => {
      if (!answers(primary) || !hasRestartedEmpty(facts, primary)) return []
      const survivor = replicas
        .filter(answers)
        .find(({ answer }) => !isLinked(answer) && answer.summary.keys > primary.answer.summary.keys)
      return [{ members: [primary.name], impairs: survivor && ("copy" as const), primary, survivor }]
    }),
  summary: ({ primary }) =>
    `primary ${primary.name} has restarted without any keys, though the other primaries have many`,
  remedy: ({ survivor }) =>
    survivor === undefined
      ? "unless this is a cache, restore its keys from a backup, and keep an append-only file on a disk that lasts"
      : "promote the replica that still has keys, before it syncs",
  command: ({ survivor }, { client }) => survivor && clusterCommand(client, survivor, "FAILOVER FORCE"),
  page: {
    meaning:
      "A primary has restarted without its keys before a replica took over. Its replicas drop their keys too when they sync.",
    seen: "`INFO` shows that it started within the last hour and loaded nothing, and that every other primary has ten times as many keys.",
    remedy:
      "If a replica still has the keys, promote it at once with `CLUSTER FAILOVER FORCE`. Otherwise restore them from a backup, and keep an append-only file on a disk that lasts."
  }
})

const drainedPrimary = rule({
  code: "valkey.drainedPrimary",
  level: "problem",
  detect: ({ shards }: ClusterFacts) =>
    shards.flatMap(({ primary, replicas }) => {
      const drainedAs = primary.marks?.promotedAfterDrainAs
      if (drainedAs === undefined || !answers(primary)) return []
      const successor = replicas
        .filter(answers)
        .find(({ answer, marks }) => isLinked(answer) && marks?.isDrained !== true)
      return [{ members: [primary.name], drainedAs, successor }]
    }),
  summary: ({ drainedAs }) => `${drainedAs} is drained but has become a primary`,
  remedy: ({ drainedAs, successor }) =>
    `run coterie drain ${drainedAs} again to move its slots${successor === undefined ? "" : ", or hand the shard to a replica"}`,
  command: ({ successor }, { client }) => successor && clusterCommand(client, successor, "FAILOVER"),
  page: {
    meaning: "A server that was drained as a replica has taken over its shard, so it serves clients again.",
    seen: "The agents compare their drains with the servers' roles. `coterie check` knows no drains.",
    remedy: "Hand the shard to another replica with `CLUSTER FAILOVER`, or run `coterie drain` again to move its slots."
  }
})

export const failoverRules = [noFailover, restartedEmpty, failoverDisabled, tooFewPrimaries, drainedPrimary]
