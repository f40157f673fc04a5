/** Snapshots and append-only files that fail, or are switched off. */
import { isTemporaryPath } from "@coterie/election/internal/core/temporaryPath"
import { fewOf, rule } from "@coterie/election/rules"

import { isStoppedBySnapshot, savesNothing } from "../facts/limits.ts"
import { fieldOf, levelAt, namesOf, type ServerFacts } from "../facts/serverFacts.ts"

const checkDisk = "its log says why: check the free space and the permissions of its data directory"
const mendDisk = "The server's log says why. Check the free space and the permissions of its data directory."

const refuses = (level: string): string => (level === "outage" ? "refuses writes" : "would refuse writes as a primary")

const snapshotFailed = rule({
  code: "valkey.snapshotFailed",
  level: "problem",
  detect: (facts: ServerFacts) =>
    facts.answering
      .filter(({ answer }) => fieldOf(answer, "rdb_last_bgsave_status") === "err")
      .map((server) => {
        const { answer, name } = server
        const isStopped = isStoppedBySnapshot(answer)
        const isScheduled = (answer.settings?.["save"] ?? "") !== ""
        const otherwise = isScheduled ? ("problem" as const) : ("note" as const)
        const level = isStopped ? levelAt(facts, server) : otherwise
        const impairs = isStopped ? ("copy" as const) : undefined
        // It would come back with an old snapshot, which its replicas would copy.
        const atStop = isScheduled && !isStopped ? ("unsafeAsLeader" as const) : undefined
        return { members: [name], name, isStopped, level, impairs, atStop }
      }),
  summary: ({ isStopped, level, name }) =>
    isStopped
      ? `${name} ${refuses(level)} (MISCONF), because it could not save its snapshot`
      : `${name} could not save its last snapshot`,
  remedy: `${checkDisk}, then run BGSAVE`,
  page: {
    meaning:
      "A server could not save its last snapshot. With `stop-writes-on-bgsave-error` it refuses writes, which is an outage on a primary. If no snapshots are scheduled, this is only a note.",
    seen: "`INFO` shows the failure, and the settings `save` and `stop-writes-on-bgsave-error` show what follows. Without `+config|get`, it is a note until the server has refused a write.",
    remedy: `${mendDisk} Then run \`BGSAVE\`.`
  }
})

const aofWriteFailed = rule({
  code: "valkey.aofWriteFailed",
  level: "outage",
  impairs: "copy",
  detect: (facts: ServerFacts) =>
    facts.answering
      .filter(
        ({ answer }) => fieldOf(answer, "aof_enabled") === "1" && fieldOf(answer, "aof_last_write_status") === "err"
      )
      .map((server) => ({ members: [server.name], name: server.name, level: levelAt(facts, server) })),
  summary: ({ level, name }) => `${name} ${refuses(level)} (MISCONF), because it cannot write its append-only file`,
  remedy: checkDisk,
  page: {
    meaning:
      "A server cannot write its append-only file, so it refuses writes. That is an outage on a primary, and a problem on a replica.",
    seen: "`INFO` shows `aof_last_write_status:err`.",
    remedy: mendDisk
  }
})

const aofRewriteFailed = rule({
  code: "valkey.aofRewriteFailed",
  level: "problem",
  detect: ({ answering }: ServerFacts) =>
    answering
      .filter(
        ({ answer }) =>
          fieldOf(answer, "aof_enabled") === "1" &&
          fieldOf(answer, "aof_last_write_status") !== "err" &&
          fieldOf(answer, "aof_last_bgrewrite_status") === "err"
      )
      .map(({ name }) => ({ members: [name], name })),
  summary: ({ name }) => `${name} could not rewrite its append-only file, which goes on growing`,
  remedy: `${checkDisk}, then run BGREWRITEAOF`,
  page: {
    meaning: "A server could not compact its append-only file. It still accepts writes, and the file goes on growing.",
    seen: "`INFO` shows `aof_last_bgrewrite_status:err`.",
    remedy: `${mendDisk} Then run \`BGREWRITEAOF\`.`
  }
})

const noPersistence = rule({
  code: "valkey.noPersistence",
  level: "note",
  detect: ({ shards }: ServerFacts) => {
    const exposed = shards.filter(
      ({ primary, replicas }) =>
        (replicas.length > 0 || primary.answer?.config !== undefined) && savesNothing(primary.answer)
    )
    return exposed.length === 0 ? [] : [{ members: namesOf(exposed.map(({ primary }) => primary)) }]
  },
  summary: ({ members }) => `nothing is saved to disk on ${fewOf(members)}`,
  remedy: "unless this is a cache, switch appendonly on: a primary that restarts empty also empties its replicas",
  page: {
    meaning:
      "A primary keeps neither snapshots nor an append-only file. If it restarts before a replica takes over, it comes back empty, and empties its replicas. Only `check` reports a primary without replicas.",
    seen: "The setting `save` is empty, and `INFO` shows no append-only file. That needs `+config|get`.",
    remedy: "Unless this is a cache, set `appendonly yes`."
  }
})

const temporaryData = rule({
  code: "valkey.temporaryData",
  level: "note",
  detect: ({ answering }: ServerFacts) => {
    const exposed = answering
      .filter(({ answer }) => isTemporaryPath(answer.config?.["dir"] ?? "") && !savesNothing(answer))
      .toSorted((one, other) => (one.name < other.name ? -1 : 1))
    return exposed.slice(0, 1).map(({ answer }) => ({ members: namesOf(exposed), directory: answer.config?.["dir"] }))
  },
  summary: ({ directory, members }) =>
    `a reboot may delete the data of ${fewOf(members)}, which is in a temporary directory such as ${directory}`,
  remedy: "unless this is a test, stop one server at a time, move its files to a lasting directory, and set dir",
  page: {
    meaning:
      "A server saves its data below `/tmp`, `/run` or `/dev/shm`. A reboot may delete that directory, and a power cut at all hosts would then lose all data.",
    seen: "`check` reads the setting `dir`, which needs `+config|get`. Coterie judges by the path alone, so mute the finding if a lasting volume is mounted there.",
    remedy: "Stop one server at a time, move its files to a lasting directory, and set `dir`."
  }
})

/** Each with the value that gives up durability, the default, and whether it matters with or without an AOF. */
const laxSettings = [
  { setting: "appendfsync", lax: "no", usual: "everysec", appendonly: "yes" },
  { setting: "no-appendfsync-on-rewrite", lax: "yes", usual: "no", appendonly: "yes" },
  { setting: "shutdown-on-sigterm", lax: "nosave", usual: "default", appendonly: "no" }
]

const notDurable = rule({
  code: "valkey.notDurable",
  level: "note",
  detect: ({ answering }: ServerFacts) =>
    laxSettings.flatMap(({ appendonly, lax, setting, usual }) => {
      const exposed = answering.filter(
        ({ answer }) =>
          answer.config?.["appendonly"] === appendonly &&
          answer.config[setting]?.split(" ").includes(lax) === true &&
          !savesNothing(answer)
      )
      const loss = appendonly === "yes" ? "a power cut can lose about 30 s of writes" : "a stop loses the latest writes"
      return exposed.length === 0 ? [] : [{ members: namesOf(exposed), subject: setting, lax, usual, loss }]
    }),
  summary: ({ lax, loss, members, subject }) => `${subject} is ${lax} on ${fewOf(members)}, so ${loss}`,
  remedy: ({ subject, usual }) => `unless you accept that, run CONFIG SET ${subject} ${usual}, and CONFIG REWRITE`,
  page: {
    meaning:
      "A server saves its data, but gives up writes that it would keep by default. With `appendfsync no`, and with `no-appendfsync-on-rewrite yes` while it saves, it leaves the syncs of its append-only file to the kernel. With `shutdown-on-sigterm nosave` and no such file, it stops without a last snapshot.",
    seen: "`check` reads these settings, which needs `+config|get`.",
    remedy: "Restore the default with `CONFIG SET`, and keep it with `CONFIG REWRITE`."
  }
})

export const persistenceRules = [
  snapshotFailed,
  aofWriteFailed,
  aofRewriteFailed,
  noPersistence,
  temporaryData,
  notDurable
]
