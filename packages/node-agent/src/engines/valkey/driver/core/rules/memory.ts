/** Servers that are short of memory. */
import { rule } from "@coterie/election/rules"

import { countedBytes, evictsAsPrimary, isNearlyFull, isOutOfMemory } from "../facts/limits.ts"
import {
  type Answer,
  type Answering,
  answers,
  countOf,
  fieldOf,
  isPrimary,
  type ServerFacts,
  type Shard
} from "../facts/serverFacts.ts"
import { serverCommand } from "../valkeyCommands.ts"

/** What counts against `maxmemory` beside the keys, by its field of `INFO`. */
const overheads = [
  [
    "mem_cluster_links",
    "messages that wait on the cluster bus: publish less, use SPUBLISH, speed up the bus, or set cluster-link-sendbuf-limit"
  ],
  ["mem_clients_normal", "clients' buffers: find the slow readers in CLIENT LIST, or set maxmemory-clients"],
  ["mem_replication_backlog", "the replication backlog: lower repl-backlog-size"],
  ["used_memory_scripts", "cached scripts: have clients pass values as arguments, and run SCRIPT FLUSH"]
] as const

/** Deleting keys is the wrong advice where they are not what fills the server. */
const overheadIn = (answer: Answer): string | undefined => {
  const [, overhead] = overheads.find(([field]) => 3 * countOf(answer, field) > countedBytes(answer)) ?? []
  return overhead === undefined ? undefined : `over a third of that is not keys, but ${overhead}`
}

/** A quarter more than is in use, on each of the servers that is short of it. */
const raiseMaxmemory = (servers: ReadonlyArray<Answering>, { client }: ServerFacts): string => {
  const megabytes = Math.ceil((1.25 * Math.max(...servers.map(({ answer }) => countedBytes(answer)))) / 2 ** 24) * 16
  return servers
    .filter(({ answer }) => (answer.summary.maxBytes ?? Infinity) < megabytes * 2 ** 20)
    .map((short) => serverCommand(client, short, `CONFIG SET maxmemory ${megabytes}mb`))
    .join(" && ")
}

interface FullShard extends Shard<Answering> {
  readonly members: ReadonlyArray<string>
}

const fullShards = ({ shards }: ServerFacts): ReadonlyArray<FullShard> =>
  shards.flatMap(({ primary, replicas }) =>
    answers(primary) && isNearlyFull(primary.answer)
      ? [{ members: [primary.name], primary, replicas: replicas.filter(answers) }]
      : []
  )

const policyOf = ({ answer }: Answering): string => `maxmemory-policy ${fieldOf(answer, "maxmemory_policy")}`

const makeRoom = {
  remedy: ({ primary }: FullShard) =>
    `${overheadIn(primary.answer) ?? "delete keys, or move some to another primary"}, or if the host has the memory, raise the limit`,
  command: ({ primary, replicas }: FullShard, facts: ServerFacts) => raiseMaxmemory([primary, ...replicas], facts)
}

const howToMakeRoom =
  "Free what fills the server. If over a third of its memory is not keys, the finding says what it is. Or raise the limit with `CONFIG SET maxmemory`, on the replicas too."

const outOfMemory = rule({
  code: "valkey.outOfMemory",
  level: "outage",
  isWaivable: true,
  detect: (facts: ServerFacts) =>
    fullShards(facts)
      .filter(({ primary }) => isOutOfMemory(primary.answer))
      // If its replicas have room, a failover ends the outage.
      .map(({ members, primary, replicas }) => ({
        members,
        primary,
        replicas,
        impairs: replicas.some(({ answer }) => isNearlyFull(answer)) ? undefined : ("copy" as const)
      })),
  summary: ({ primary }) => `${primary.name} refuses writes (OOM): it has reached maxmemory under ${policyOf(primary)}`,
  ...makeRoom,
  page: {
    meaning:
      "A primary has reached `maxmemory` and has no key that it may evict, so it refuses writes. It may stop if its replicas have room.",
    seen: "`INFO` shows the memory in use, the limit, the policy, and whether any keys expire.",
    remedy: howToMakeRoom
  }
})

const nearMaxMemory = rule({
  code: "valkey.nearMaxMemory",
  level: "problem",
  detect: (facts: ServerFacts) => fullShards(facts).filter(({ primary }) => !isOutOfMemory(primary.answer)),
  summary: ({ primary }) =>
    `${primary.name} has nearly reached maxmemory, and will refuse writes under ${policyOf(primary)}`,
  ...makeRoom,
  page: {
    meaning: "A primary uses 95 % of `maxmemory` and has no key that it may evict. It will refuse writes at the limit.",
    seen: "`INFO` shows the memory in use, the limit, the policy, and whether any keys expire.",
    remedy: howToMakeRoom
  }
})

const replicaTooSmall = rule({
  code: "valkey.replicaTooSmall",
  level: "problem",
  impairs: "copy",
  explains: ["valkey.settingsDiffer"],
  detect: ({ shards }: ServerFacts) =>
    shards
      .filter(({ primary }) => answers(primary) && !isNearlyFull(primary.answer))
      .flatMap(({ replicas }) => replicas.filter(answers))
      .filter(({ answer }) => isNearlyFull(answer))
      .map((replica) => ({ members: [replica.name], subject: "maxmemory", replica })),
  summary: ({ replica }) => `replica ${replica.name} fills its maxmemory, so it would refuse writes after a failover`,
  remedy: "raise its limit",
  command: ({ replica }, facts) => raiseMaxmemory([replica], facts),
  page: {
    meaning:
      "The data fills 95 % of a replica's `maxmemory`, though its primary has room. A replica ignores its limit until it is promoted, and would then refuse writes.",
    seen: "`INFO` shows the memory in use and the limit of each server.",
    remedy: "Raise the replica's limit with `CONFIG SET maxmemory`."
  }
})

const evicting = rule({
  code: "valkey.evicting",
  level: "note",
  detect: (facts: ServerFacts) =>
    facts.answering
      .filter(
        (server) =>
          isPrimary(facts, server) && countOf(server.answer, "evicted_keys") > 0 && evictsAsPrimary(server.answer)
      )
      .map(({ answer, name }) => ({ members: [name], name, answer })),
  summary: ({ name }) => `${name} is at maxmemory, and deletes keys to make room`,
  remedy: ({ answer }) => overheadIn(answer) ?? "unless this is a cache, raise maxmemory",
  page: {
    meaning:
      "A primary is at `maxmemory`, and evicts keys to make room. That is normal for a cache, and loses data otherwise.",
    seen: "`INFO` shows that 95 % of the limit is in use, and that the server has evicted keys.",
    remedy:
      "Unless this is a cache, raise `maxmemory`. If over a third of the memory is not keys, the finding says what it is."
  }
})

const nearHostMemory = rule({
  code: "valkey.nearHostMemory",
  level: "problem",
  detect: ({ answering }: ServerFacts) =>
    answering
      .filter(
        ({ answer }) =>
          answer.summary.maxBytes === undefined &&
          countOf(answer, "used_memory") >= 0.9 * (countOf(answer, "total_system_memory") || Infinity)
      )
      .map(({ name }) => ({ members: [name], name })),
  summary: ({ name }) => `${name} has no maxmemory, and uses nearly all memory of its host`,
  remedy: "delete keys or move some to another primary before the kernel kills it, and set maxmemory",
  page: {
    meaning: "A server without `maxmemory` uses 90 % of its host's memory. The kernel may soon kill it.",
    seen: "`INFO` shows the memory in use and the memory of the host. It does not show the limit of a container.",
    remedy: "Delete keys or move some to another primary, and set `maxmemory`."
  }
})

export const memoryRules = [outOfMemory, nearMaxMemory, replicaTooSmall, evicting, nearHostMemory]
