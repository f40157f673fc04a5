/** Measures and defragments the database of the local member of etcd. */
import { type Duration, Effect } from "effect"

import type { StorageReading } from "../../GroupMembers.ts"
import { disarming } from "./core/adminCalls.ts"
import { gaugeIn } from "./core/etcdMetrics.ts"
import type { EtcdClient } from "./EtcdClient.ts"
import type { EtcdOptions } from "./EtcdOptions.ts"
import { type Caller, get } from "./peerPort.ts"
import { decodeStatus } from "./replies.ts"

/** The means to ask one cluster. */
export interface Cluster {
  readonly options: EtcdOptions
  readonly client: EtcdClient<string>
  readonly caller: Caller
  /** Origin of the local member. */
  readonly local: string
}

/** The metrics are long, so they are read only if the file has at least this much free space, or an alarm is on. */
const notableBytes = 2 ** 20

const readStatus = ({ client, local, options }: Cluster) =>
  Effect.flatMap(
    client.ask(local, { path: "/v3/maintenance/status", body: {}, timeout: options.statusTimeout }),
    decodeStatus
  )

const isNoSpace = ({ alarm }: { readonly alarm: string }) => alarm === "NOSPACE"

export const readStorage = Effect.fnUntraced(function* (cluster: Cluster) {
  const { alarms, quotaBytes, sizeBytes, usedBytes } = yield* readStatus(cluster)
  const hasAlarm = alarms.some(isNoSpace)
  const needsMetrics = hasAlarm || (quotaBytes === undefined && sizeBytes - usedBytes >= notableBytes)
  const { body } = needsMetrics
    ? yield* get(cluster.caller, cluster.local, "/metrics", cluster.options.statusTimeout)
    : { body: "" }
  const quota = gaugeIn(body, "etcd_server_quota_backend_bytes") ?? quotaBytes
  return {
    sizeBytes,
    usedBytes,
    hasAlarm,
    quotaBytes: quota !== undefined && quota <= 0 ? Infinity : quota,
    compactedKeys: gaugeIn(body, "etcd_debugging_mvcc_db_compaction_keys_total")
  } satisfies StorageReading
})

export const defragment = ({ client, local }: Cluster, timeout: Duration.Duration) =>
  client.ask(local, { path: "/v3/maintenance/defragment", body: {}, timeout })

/** Each member that ran out of space has an alarm of its own, which outlasts its removal. */
export const clearAlarm = Effect.fnUntraced(function* (cluster: Cluster) {
  const { client, local, options } = cluster
  for (const { alarm, member } of (yield* readStatus(cluster)).alarms.filter(isNoSpace)) {
    const body = disarming(alarm, BigInt(`0x${member}`).toString())
    yield* client.ask(local, { path: "/v3/maintenance/alarm", body, timeout: options.transferTimeout })
  }
})
