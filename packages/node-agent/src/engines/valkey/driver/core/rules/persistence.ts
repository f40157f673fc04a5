/** Snapshots and append-only files that fail, or are switched off. */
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
    const exposed = shards.filter(({ primary, replicas }) => replicas.length > 0 && savesNothing(primary.answer))
    return exposed.length === 0 ? [] : [{ members: namesOf(exposed.map(({ primary }) => primary)) }]
  },
  summary: ({ members }) => `nothing is saved to disk on ${fewOf(members)}`,
  remedy: "unless this is a cache, switch appendonly on: a primary that restarts empty also empties its replicas",
  page: {
    meaning:
      "A primary with replicas keeps neither snapshots nor an append-only file. If it restarts before a replica takes over, it comes back empty, and empties its replicas.",
    seen: "The setting `save` is empty, and `INFO` shows no append-only file. That needs `+config|get`.",
    remedy: "Unless this is a cache, set `appendonly yes`."
  }
})

export const persistenceRules = [snapshotFailed, aofWriteFailed, aofRewriteFailed, noPersistence]
