/** How much of its memory and its processor a server uses. */
import { readInfo } from "./replies.ts"

/** A server's memory and processor at one moment. */
export interface Usage {
  /** What counts against the limit, including the part of the replication backlog that is still to fill. */
  readonly usedBytes: number
  /** The part of `usedBytes` that keys take: it would leave with the slots. */
  readonly dataBytes: number
  /** `maxmemory`, or the machine's memory where none is set. */
  readonly limitBytes: number
  readonly hasMaxmemory: boolean
  /** Whether the server evicts keys at `maxmemory`. If not, it refuses writes there. */
  readonly evicts: boolean
  /** How long its main thread has worked since the start. */
  readonly busySeconds: number
  /** Whether it has lately run hardly more commands than replication and monitoring cause. */
  readonly isIdle?: boolean
  /** Whether a child process of Valkey is sending slots, or hangs after a migration that failed. */
  readonly hasMigrationFork?: boolean
}

/** Memory that stays with a server when its keys leave. */
const notData = [
  "used_memory_startup",
  "used_memory_scripts",
  "mem_total_replication_buffers",
  "mem_aof_buffer",
  "mem_clients_normal",
  "mem_cluster_links",
  "mem_cluster_slot_import",
  "mem_cluster_slot_export",
  "mem_cluster_slot_migration_input_buffer",
  "mem_cluster_slot_migration_output_buffer"
]

const idleCommandsPerSecond = 50

/** Reads the default sections of `INFO`. */
export const readUsage = (info: string): Usage => {
  const count = (name: string): number => Number(readInfo(info, name) ?? 0)
  const used = count("used_memory")
  // Imported keys pass through the backlog, which takes its memory only as it fills.
  const backlogToFill =
    count("repl_backlog_active") * Math.max(0, count("repl_backlog_size") - count("mem_replication_backlog"))
  return {
    usedBytes: used - count("mem_not_counted_for_evict") + backlogToFill,
    dataBytes: Math.max(0, used - notData.reduce((sum, name) => sum + count(name), 0)),
    limitBytes: count("maxmemory") || count("total_system_memory") || Infinity,
    hasMaxmemory: count("maxmemory") > 0,
    evicts: count("maxmemory") > 0 && readInfo(info, "maxmemory_policy") !== "noeviction",
    isIdle: count("instantaneous_ops_per_sec") < idleCommandsPerSecond,
    hasMigrationFork: count("slot_migration_fork_in_progress") > 0,
    // With I/O threads the main thread spins while it waits. Valkey 9.1 reports the time without that.
    busySeconds:
      count("used_active_time_main_thread") ||
      count("used_cpu_sys_main_thread") + count("used_cpu_user_main_thread") ||
      count("used_cpu_sys") + count("used_cpu_user")
  }
}

/** How full a move may make a server. */
export interface MemoryRules {
  /** The part of the limit that stays free. */
  readonly memoryReserve: number
  /** Whether a server with an eviction policy may make room by evicting keys. */
  readonly acceptEvictions: boolean
}

/** Bytes that the server may still be given; below 0 when it has used part of its reserve. */
export const roomOf = (usage: Usage, { acceptEvictions, memoryReserve }: MemoryRules): number =>
  acceptEvictions && usage.evicts ? Infinity : usage.limitBytes * (1 - memoryReserve) - usage.usedBytes
