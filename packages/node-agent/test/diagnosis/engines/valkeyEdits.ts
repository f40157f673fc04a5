/**
 * Changes to the recording of a healthy Valkey Cluster. The primaries are `a`, `b` and `c` in the order of their slots,
 * with the replicas `a2`, `b2` and `c2`.
 */
import type { Types } from "effect"

import type { Inspection } from "../../../src/engines/valkey/driver/valkey.ts"
import type { Edit } from "../Suite.ts"

export type Answers = Types.DeepMutable<Inspection>

const clusterIn = (survey: Answers) => {
  const ids = Object.fromEntries(
    survey.shards
      .toSorted((one, other) => one.ranges[0].first - other.ranges[0].first)
      .flatMap(({ servers }, index) =>
        servers.map(({ id, role }) => ["abc"[index] + (role === "primary" ? "" : "2"), id])
      )
  )
  const server = (name: string): Answers["servers"][number] => survey.servers.find(({ id }) => id === ids[name])
  /** Changes the line about a server at these servers, by default at all. */
  const line = (name: string, change: object, ...at: ReadonlyArray<string>) => {
    for (const { answer } of at.length === 0 ? survey.servers : at.map(server))
      for (const node of answer?.nodes ?? []) if (node.id === ids[name]) Object.assign(node, change)
  }
  const fails = (name: string, cause: string, detail: string = cause) => {
    delete server(name).answer
    server(name).failure = { cause, detail, isRefusal: cause === "unknown" }
  }
  return {
    survey,
    ids,
    server,
    line,
    fails,
    says: (name: string, fields: Record<string, string>, summary = {}) => {
      Object.assign(server(name).answer.fields, fields)
      Object.assign(server(name).answer.summary, summary)
    },
    /** The server is silent, and the others have marked it so. */
    lose: (name: string, cause: string) => {
      fails(name, cause)
      line(name, { flags: ["fail?"], isConnected: false })
    }
  }
}

type Cluster = ReturnType<typeof clusterIn>

const fill = (cluster: Cluster, names: ReadonlyArray<string>, part: number, fields = {}) => {
  for (const name of names)
    cluster.says(
      name,
      { used_memory: String(part * 1e8), mem_not_counted_for_evict: "0", ...fields },
      { maxBytes: 1e8 }
    )
}

/** Each host has two servers. */
const saveToOneFile = ({ survey }: Cluster, processId: (index: number) => number) => {
  for (const [index, { answer }] of survey.servers.entries()) {
    Object.assign(answer.settings, { dir: "/data", dbfilename: "dump.rdb" })
    Object.assign(answer.fields, { aof_enabled: "0", process_id: String(processId(index)) })
  }
}

const changes: Record<string, (cluster: Cluster) => unknown> = {
  "data-in-tmp": ({ server }) => {
    server("a").answer.config = { dir: "/tmp/valkey" }
    server("a").answer.fields.aof_enabled = server("a2").answer.fields.aof_enabled = "1"
  },
  "aof-is-never-synced": ({ server }) => {
    server("a").answer.config = { appendonly: "yes", appendfsync: "no" }
    server("a").answer.fields.aof_enabled = server("a2").answer.fields.aof_enabled = "1"
  },
  dragonfly: ({ says }) => says("a", { dragonfly_version: "df-v1.35.0" }),
  "shared-snapshot-file": (c) => saveToOneFile(c, (index) => 100 + index),
  "same-path-in-containers": (c) => saveToOneFile(c, () => 1),
  "primary-refuses-its-replica": (c) =>
    (c.server("a").answer.refusals = [
      { user: "replica", command: "replconf", permission: "+replconf", count: 9, ageSeconds: 1 }
    ]),
  "nearly-at-maxmemory": (c) => fill(c, ["a", "a2"], 0.96),
  "replica-too-small": (c) => fill(c, ["a2"], 2),
  "cache-that-evicts": (c) => fill(c, ["a", "a2"], 1, { maxmemory_policy: "allkeys-lru", evicted_keys: "7" }),
  "host-nearly-full": (c) => c.says("a", { used_memory: "95", total_system_memory: "100" }),
  "snapshot-fails": (c) => {
    c.says("a", { rdb_last_bgsave_status: "err", errorstat_MISCONF: "count=3" })
    c.server("a").answer.settings.save = "3600 1"
  },
  "unscheduled-snapshot-fails": (c) => c.says("a", { rdb_last_bgsave_status: "err" }),
  "rewrite-fails": (c) => c.says("a", { aof_last_bgrewrite_status: "err" }),
  "nothing-is-saved": (c) => ["a", "a2"].map((name) => c.says(name, { aof_enabled: "0" })),
  "at-maxclients": (c) => c.fails("a", "unknown", "ERR max number of clients + cluster connections reached"),
  "nearly-at-maxclients": (c) =>
    c.says("a", { connected_clients: String(0.96 * Number(c.server("a").answer.fields.maxclients)) }),
  "protected-mode": (c) => c.fails("a", "unknown", "DENIED Running in protected mode"),
  "server-too-old": (c) => c.fails("a2", "unknown", "ERR syntax error"),
  "endless-script": (c) =>
    c.fails("a", "unknown", "BUSY Valkey is busy running a script. You can only call SCRIPT KILL"),
  "replica-lacks-a-module": (c) => c.server("a").answer.modules.push("json"),
  "replica-has-the-old-password": (c) => {
    c.server("a").answer.access = { app: { passwords: ["new"] } }
    c.server("a2").answer.access = { app: { passwords: ["old"] } }
  },
  "upgrade-under-way": (c) => c.says("a2", {}, { version: "Valkey 99.0.0" }),
  "other-node-timeout": (c) => (c.server("a2").answer.settings["cluster-node-timeout"] = "60000"),
  "replica-of-a-replica": (c) => c.line("a2", { primaryId: c.ids["b2"] }),
  "failover-disabled": (c) => c.line("a2", { flags: ["slave", "nofailover"] }),
  "two-primaries": (c) => {
    c.line("b", { slots: [{ first: 5461, last: 16_383 }] })
    c.line("c", { slots: [] })
  },
  "restarted-empty": (c) => {
    for (const name of ["b", "b2", "c", "c2"]) c.says(name, { uptime_in_seconds: "900" }, { keys: 100 })
    for (const name of ["a", "a2"]) c.says(name, { uptime_in_seconds: "5", second_repl_offset: "-1" }, { keys: 0 })
    delete c.server("a").answer.fields["cmdstat_cluster|addslotsrange"]
  },
  "drained-replica-took-over": (c) =>
    (c.survey.marks = { [c.ids["a"]]: { agents: ["n1"], isDrained: false, promotedAfterDrainAs: "n1" } }),
  "server-that-is-joining": (c) => {
    for (const { answer } of ["b", "c"].map(c.server))
      answer.nodes = answer.nodes.filter(({ id }) => id !== c.ids["a2"])
    const { answer } = c.server("a")
    const stranger = { id: "new", address: "127.0.1.9:7090", flags: ["handshake"], slots: [] }
    answer.nodes = [...answer.nodes, { ...answer.nodes[0], ...stranger }]
  },
  "two-owners": (c) => c.line("a", { slots: [{ first: 0, last: 5461 }], epoch: 99 }, "a", "c", "a2", "b2", "c2"),
  "former-address-announced": (c) => (c.server("a2").wrongAddress = "127.0.1.9:7040"),
  "copied-nodes-conf": (c) => (c.server("a2").twinAddress = "127.0.1.9:7040"),
  "smaller-side-of-a-split": (c) => ["b", "c", "a2", "b2", "c2"].map((name) => c.lose(name, "timedOut")),
  "all-addresses-changed": (c) => {
    for (const name of ["b", "c", "a2", "b2", "c2"]) c.lose(name, "refused")
    c.survey.entry = { address: "127.0.1.9:7010", answer: c.server("a").answer }
    c.fails("a", "refused")
  }
}

/** Each change has lasted for two surveys. */
const lasting =
  (change: (cluster: Cluster) => unknown): Edit =>
  (survey: Answers) => {
    change(clusterIn(survey))
    survey.earlier = structuredClone(survey)
  }

export const valkeyEdits = Object.fromEntries(
  Object.entries(changes).map(([name, change]) => [name, ["valkey/healthy-with-all-rights", lasting(change)] as const])
)
