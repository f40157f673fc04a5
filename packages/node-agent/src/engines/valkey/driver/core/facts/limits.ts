/** The limits at which a server refuses writes. The checks follow those of the server's `processCommand`. */
import { type Answer, countOf, fieldOf } from "./serverFacts.ts"

/** A limit is nearly reached from this part of it on. Balancing fills a primary up to 90 %. */
export const nearlyFull = 0.95

/** The memory that counts against `maxmemory`. */
export const countedBytes = (answer: Answer): number =>
  countOf(answer, "used_memory") - countOf(answer, "mem_not_counted_for_evict")

const canEvict = (answer: Answer): boolean => {
  const policy = fieldOf(answer, "maxmemory_policy") ?? ""
  return policy.startsWith("volatile")
    ? Object.entries(answer.fields).some(([name, value]) => /^db\d+$/.test(name) && /,expires=[1-9]/.test(value))
    : // Dragonfly calls its only policy "eviction".
      /^(allkeys|eviction)/.test(policy) && answer.summary.keys > 0
}

const usedPart = (answer: Answer): number => countedBytes(answer) / (answer.summary.maxBytes ?? Infinity)

/** Whether it is at `maxmemory`, or nearly, and can make room by deleting keys. */
export const evictsAsPrimary = (answer: Answer): boolean => usedPart(answer) >= nearlyFull && canEvict(answer)

/** Whether it is at `maxmemory`, or nearly, and cannot make room. */
export const isNearlyFull = (answer: Answer): boolean => usedPart(answer) >= nearlyFull && !canEvict(answer)

/** A full server hovers around its limit, as clients' buffers come and go. */
export const isOutOfMemory = (answer: Answer): boolean =>
  usedPart(answer) >= (fieldOf(answer, "errorstat_OOM") === undefined ? 1 : 0.99) && !canEvict(answer)

/** Without the settings, only the errors that clients got tell. */
export const isStoppedBySnapshot = (answer: Answer): boolean =>
  fieldOf(answer, "rdb_last_bgsave_status") === "err" &&
  (answer.settings === undefined
    ? fieldOf(answer, "errorstat_MISCONF") !== undefined
    : answer.settings["stop-writes-on-bgsave-error"] === "yes" && answer.settings["save"] !== "")

/** Whether the server would refuse writes as a primary. */
export const cannotWrite = (answer: Answer): boolean =>
  isOutOfMemory(answer) || isStoppedBySnapshot(answer) || fieldOf(answer, "aof_last_write_status") === "err"

/** How many replicas the server demands for a write. `INFO` shows only whether it demands any. */
export const replicasNeededBy = (answer: Answer): number =>
  fieldOf(answer, "min_slaves_good_slaves") === undefined ? 0 : Number(answer.settings?.["min-replicas-to-write"] ?? 1)

/** Whether it is known to keep neither snapshots nor an append-only file. */
export const savesNothing = (answer: Answer | undefined): boolean =>
  answer?.settings?.["save"] === "" && fieldOf(answer, "aof_enabled") === "0"

/** Whether the server would come back without its data. Only its settings tell whether it takes snapshots. */
export const volatilityOf = (answer: Answer | undefined): { isVolatile?: true; mayBeVolatile?: true } => {
  if (savesNothing(answer)) return { isVolatile: true }
  return answer?.settings === undefined && fieldOf(answer, "aof_enabled") === "0" ? { mayBeVolatile: true } : {}
}
