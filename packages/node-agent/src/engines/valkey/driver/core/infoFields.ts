/** The fields of `INFO` and `CLUSTER INFO` that the diagnosis reads. A recording keeps no others, because they are many. */
import type { ClusterSurvey, ServerStatus } from "../ClusterSurvey.ts"

const names = [
  "aof_enabled",
  "aof_last_bgrewrite_status",
  "aof_last_write_status",
  "blocked_clients",
  "client_output_buffer_limit_disconnections",
  "clients_in_timeout_table",
  "cluster_connections",
  "cluster_current_epoch",
  "cluster_slot_migration_active_tasks",
  "cluster_slot_migration_active_trim_running",
  "cluster_state",
  "cluster_stats_messages_auth-ack_sent",
  "cluster_stats_messages_auth-req_sent",
  "cluster_stats_messages_mfstart_received",
  "cluster_stats_messages_pong_received",
  "cluster_stats_messages_received",
  "cmdstat_auth",
  "connected_clients",
  "dragonfly_version",
  "errorstat_MISCONF",
  "errorstat_NOAUTH",
  "errorstat_NOPERM",
  "errorstat_OOM",
  "errorstat_WRONGPASS",
  "evicted_keys",
  "expired_keys",
  "loading",
  "loading_start_time",
  "master_host",
  "master_last_io_seconds_ago",
  "master_link_down_since_seconds",
  "master_link_up_since_seconds",
  "master_port",
  "master_repl_offset",
  "master_replid",
  "master_sync_in_progress",
  "maxclients",
  "maxmemory_policy",
  "mem_clients_normal",
  "mem_cluster_links",
  "mem_cluster_slot_import",
  "mem_not_counted_for_evict",
  "mem_replication_backlog",
  "min_slaves_good_slaves",
  "paused_actions",
  "paused_reason",
  "paused_timeout_milliseconds",
  "process_id",
  "pubsub_channels",
  "rdb_current_bgsave_time_sec",
  "rdb_last_bgsave_status",
  "rdb_last_load_keys_loaded",
  "run_id",
  "second_repl_offset",
  "server_time_usec",
  "slave_priority",
  "sync_full",
  "sync_partial_err",
  "tcp_port",
  "total_blocking_keys",
  "total_system_memory",
  "unexpected_error_replies",
  "uptime_in_seconds",
  "used_memory",
  "used_memory_scripts"
] as const

/** The name of such a field. */
export type InfoField = (typeof names)[number]

const kept = new Set<string>(names)

/**
 * Databases, replicas, commands that block, those that members send each other, and those of `CLUSTER` that change
 * something.
 */
const families =
  /^(db\d|slave\d|cmdstat_(b[lrz]|xread|wait|psync|repl|slaveof|config\|rewrite|cluster\|(add|forget|meet|migration|set|sync)))/

/** The commands that can remove a key, if only by taking its last element. */
export const removingCommands =
  /^cmdstat_(del|unlink|getdel|flush|h?p?expire|h?getex|rename|migrate|move|b?[lrsz]m?pop|b?[ls]move|[lsz]rem|ltrim|h(get)?del)/

/** The answer without the fields that the diagnosis does not read. */
export const leanAnswer = <Answer extends ServerStatus>(answer: Answer): Answer => ({
  ...answer,
  fields: Object.fromEntries(
    Object.entries(answer.fields).filter(
      ([name]) => kept.has(name) || families.test(name) || removingCommands.test(name)
    )
  )
})

/** The survey without the fields that the diagnosis does not read. */
export const withoutUnreadFields = ({ entry, servers, ...survey }: ClusterSurvey): ClusterSurvey => ({
  ...survey,
  servers: servers.map(({ answer, otherServer, ...server }) => ({
    ...server,
    ...(answer && { answer: leanAnswer(answer) }),
    ...(otherServer && { otherServer: leanAnswer(otherServer) })
  })),
  ...(entry && { entry: { ...entry, answer: leanAnswer(entry.answer) } })
})
