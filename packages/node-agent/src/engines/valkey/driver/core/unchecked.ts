/** What a reading has not checked. */
import type { Unchecked } from "@coterie/election"

import { hasRun, isSuspected } from "./facts/bus.ts"
import type { ClusterFacts, ClusterServer } from "./facts/ClusterFacts.ts"
import { replicasNeededBy } from "./facts/limits.ts"
import { hasCampaigned } from "./facts/promotion.ts"
import { type Answer, type Answering, fieldOf, namesOf, type ServerFacts, type Shard } from "./facts/serverFacts.ts"
import { rightFor } from "./refusals.ts"

const neverChecked: ReadonlyArray<Unchecked> = [
  {
    what: "whether the files on disk are undamaged, and the replicas' keys equal their primaries'",
    needs: "reading all of the data",
    isLimit: true
  },
  {
    what: "whether your own commands succeed: their credentials, ACLs, scripts, buffers and maps of the slots",
    needs: "their own errors",
    isLimit: true
  },
  {
    what: "free disk space, the memory limits of containers, slow commands and repeated failovers",
    needs: "monitoring over time",
    isLimit: true
  }
]

/** Once the others have marked it, it has stopped. */
const isUnexplained = (server: ClusterServer): boolean => server.failure?.cause === "refused" && !isSuspected(server)

const isGranted = ({ answering }: ServerFacts, command: string): boolean =>
  !answering.some(({ answer }) => answer.denied?.includes(command) === true)

/** What a server was not asked, or is too old to tell, is a limit. A permission that it denied is not. */
const lacking = (facts: ServerFacts, command: string, otherwise: string) =>
  isGranted(facts, command) ? { needs: otherwise, isLimit: true } : { needs: `the permission ${rightFor(command)}` }

const loadedIn = ({ answering }: ServerFacts) => answering.filter(({ answer }) => fieldOf(answer, "loading") !== "1")

const missing = (gaps: ReadonlyArray<Unchecked & { readonly isMissing: boolean }>): ReadonlyArray<Unchecked> =>
  gaps.flatMap(({ isMissing, ...gap }) => (isMissing ? [gap] : []))

const lacksSettings = (answer: Answer): boolean => answer.settings === undefined && fieldOf(answer, "loading") !== "1"

/** It refused `CONFIG GET`, but not for lack of a permission. */
const lacksConfig = (answer: Answer): boolean =>
  lacksSettings(answer) && answer.denied?.includes("CONFIG GET") === false

const serversOf = (shards: ReadonlyArray<Shard>, isUnread: (answer: Answer) => boolean): ReadonlyArray<string> =>
  shards
    .map(({ primary, replicas }) => [primary, ...replicas])
    .filter((servers) => servers.some(({ answer }) => answer !== undefined && isUnread(answer)))
    .flatMap(namesOf)

/** Holds back a change of primary in each shard in which a server has not told the fact. */
const blocksPromotion = (shards: ReadonlyArray<Shard>, isUnread: (answer: Answer) => boolean) => {
  const servers = serversOf(shards, isUnread)
  return { failover: servers, handover: servers }
}

/** For each fact, the shards whose change of primary depends on it. */
type Dependents = Readonly<Record<"settings" | "users", ReadonlyArray<Shard>>>

/** What is unchecked at any Valkey or Redis, whether it runs in a cluster or not. */
export const uncheckedAtServers = (facts: ServerFacts, dependents: Dependents): ReadonlyArray<Unchecked> => [
  ...missing([
    {
      isMissing: facts.answering.some(({ answer }) => lacksSettings(answer)),
      what: "the servers' settings, such as those for snapshots and replication",
      needs: facts.answering.some(({ answer }) => lacksConfig(answer))
        ? "the command CONFIG, under that name"
        : "the permission +config|get",
      blocks: {
        ...blocksPromotion(dependents.settings, lacksSettings),
        // `INFO` shows that `min-replicas-to-write` is set, but not how many replicas it demands.
        stop: serversOf(
          facts.shards.filter(({ replicas }) => replicas.length > 1),
          (answer) => lacksSettings(answer) && replicasNeededBy(answer) > 0
        )
      }
    },
    {
      isMissing: facts.answering.some(({ answer }) => fieldOf(answer, "paused_actions") === undefined),
      what: "CLIENT PAUSE, while no client is waiting for its end",
      needs: "Valkey 8.1 or later",
      isLimit: true
    },
    {
      isMissing: !isGranted(facts, "ACL LOG"),
      what: "whether the servers refuse commands of replicas or Sentinels",
      needs: "the permission +acl|log",
      // The failover itself is checked by other means, and most refusals are those of applications.
      isLimit: true
    },
    {
      isMissing: !isGranted(facts, "ACL LIST"),
      what: "whether the users have the same passwords and permissions on all servers",
      needs: "the permission +acl|list",
      // It shows the hashes of all passwords, so an operator may well withhold it.
      isLimit: true
    },
    {
      isMissing: facts.answering.some(({ answer }) => answer.users === undefined),
      what: "whether all servers have the same users",
      ...lacking(facts, "ACL USERS", "coterie check, and the command ACL USERS"),
      blocks: blocksPromotion(dependents.users, ({ denied = [] }) => denied.includes("ACL USERS"))
    }
  ]),
  ...neverChecked
]

/**
 * A migration that was broken off leaves keys behind. Redis 7 cannot count them, and only a restart opens their slot
 * again.
 */
const mayHideKeys = (server: Answering): boolean =>
  server.answer.summary.version.startsWith("Redis 7.") && hasRun(server, "setslot")

/** What is unchecked in a cluster. */
export const uncheckedIn = (facts: ClusterFacts): ReadonlyArray<Unchecked> => [
  ...missing([
    {
      isMissing: facts.answering.length > 0 && facts.servers.some(({ isOutOfReach }) => isOutOfReach),
      what: "whether clients can reach the addresses that the servers announce",
      needs: "a check from the clients' network"
    },
    {
      isMissing: loadedIn(facts).some(({ answer }) => fieldOf(answer, "cluster_state") === undefined),
      what: "whether the servers say CLUSTERDOWN",
      needs: "the permission +cluster|info",
      blocks: { stop: namesOf(facts.servers) }
    },
    {
      isMissing: !isGranted(facts, "CLUSTER LINKS") && facts.servers.some(isUnexplained),
      what: "whether a server that refuses connections runs at another address",
      needs: "the permission +cluster|links"
    },
    {
      isMissing: !isGranted(facts, "CLIENT LIST") && facts.answering.some(({ answer }) => hasCampaigned(answer)),
      what: "whether the last election was long enough ago for the next one",
      needs: "the permission +client|list"
    },
    {
      isMissing: facts.answering.some(
        ({ answer, node }) => node.slots.length > 0 && answer.summary.keys > 0 && answer.hiddenKeys === undefined
      ),
      what: "keys in slots that their server does not own",
      ...lacking(facts, "CLUSTER SLOT-STATS", "coterie check, and at least Valkey 8 or Redis 8.2"),
      ...(facts.answering.some(mayHideKeys) && {
        needs: "Valkey 8 or Redis 8.2, or CLUSTER COUNTKEYSINSLOT for each slot that has been moved",
        isLimit: false
      })
    }
  ]),
  // In a Cluster, `+acl|users` is optional.
  ...uncheckedAtServers(facts, {
    settings: facts.shards.filter(({ replicas }) => replicas.length > 0),
    users: []
  })
]
