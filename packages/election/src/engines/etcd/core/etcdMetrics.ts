/** The facts in a member's `GET /metrics` that its status lacks. */
import type { EtcdMetrics, Syncs } from "../EtcdSurvey.ts"

export const gaugeIn = (text: string, series: string): number | undefined => {
  const start = text.indexOf(`\n${series} `)
  const from = start + series.length + 2
  return start < 0 ? undefined : Number.parseFloat(text.slice(from, from + 32))
}

/** Undefined if the text is not etcd's. `date` is the header of the response. */
export const readEtcdMetrics = (text: string, date = ""): EtcdMetrics | undefined => {
  const id = /^etcd_server_id\{server_id="([\da-f]{1,16})"\}/m.exec(text)?.[1]
  if (id === undefined) return undefined
  const value = (series: string) => gaugeIn(text, series)
  const open = value("process_open_fds")
  const limit = value("process_max_fds")
  const count = value("etcd_disk_wal_fsync_duration_seconds_count") ?? 0
  const syncsOver = (seconds: string) =>
    count - (value(`etcd_disk_wal_fsync_duration_seconds_bucket{le="${seconds}"}`) ?? count)
  const network = linesWith(text, "etcd_network_")
  const peers = network.matchAll(/^etcd_network_active_peers\{Local="\w+",Remote="([\da-f]{1,16})"\} (\S+)$/gm)
  const byPeer = (series: string) => {
    const lines = network.matchAll(new RegExp(`^etcd_network_${series}\\{\\w+="([\\da-f]{1,16})"\\} (\\S+)$`, "gm"))
    return new Map([...lines].map(([, peer = "", figure]) => [peer, Number(figure)]))
  }
  const snapshots = network.matchAll(/^etcd_network_snapshot_send_inflights_total\{To="([\da-f]{1,16})"\} [1-9]/gm)
  // oxlint-disable-next-line no-restricted-globals -- It parses a text, and reads no clock.
  const uptimeSeconds = Date.parse(date) / 1000 - (value("process_start_time_seconds") ?? NaN)
  return {
    id,
    startTime: /^process_start_time_seconds (\S+)$/m.exec(text)?.[1],
    hasLeader: value("etcd_server_has_leader") === 1,
    isLeader: value("etcd_server_is_leader") === 1,
    isLearner: value("etcd_server_is_learner") === 1,
    isDefragmenting: value("etcd_disk_defrag_inflight") === 1,
    leaderChanges: value("etcd_server_leader_changes_seen_total") ?? 0,
    quotaBytes: value("etcd_server_quota_backend_bytes"),
    descriptorShare: open === undefined || limit === undefined ? undefined : open / limit,
    syncs: { count, slow: syncsOver("0.256"), stalled: syncsOver("1.024") },
    loggedBytes:
      value("etcd_disk_wal_fsync_duration_seconds_count") === undefined
        ? undefined
        : value("etcd_disk_wal_write_bytes_total"),
    peers: new Map([...peers].map(([, peer = "", active]) => [peer, Number(active) > 0])),
    receivedBytes: byPeer("peer_received_bytes_total"),
    failedSnapshots: byPeer("snapshot_send_failures"),
    uptimeSeconds: Number.isNaN(uptimeSeconds) ? undefined : uptimeSeconds,
    probes: byPeer("peer_round_trip_time_seconds_count"),
    sentBytes: byPeer("peer_sent_bytes_total"),
    sendsSnapshotTo: [...snapshots].map(([, peer = ""]) => peer)
  }
}

/**
 * From the first to the last line that begins with the prefix. Most of the text is about other things, and is slow to
 * search.
 */
const linesWith = (text: string, prefix: string): string => {
  const first = text.startsWith(prefix) ? 0 : text.indexOf(`\n${prefix}`)
  const end = text.indexOf("\n", text.lastIndexOf(`\n${prefix}`) + 1)
  return first < 0 ? "" : text.slice(first, end < 0 ? undefined : end)
}

/** Whether some of its syncs have outlasted an election timeout. One or two are chance. */
export const hasStalled = ({ syncs }: EtcdMetrics): boolean => syncs.stalled >= 3

/** Whether they often do, so that a quorum which needs it loses its leader. */
export const hasStallingDisk = (metrics: EtcdMetrics): boolean =>
  hasStalled(metrics) && metrics.syncs.stalled > metrics.syncs.count / 10

/** Whether over a tenth of its syncs were slow. Fewer than three are chance. */
export const hasSlowDisk = ({ syncs: { count, slow } }: EtcdMetrics): boolean => slow >= 3 && slow > count / 10

/** The syncs between its two readings; none if it was read once. */
export const recentSyncs = ({ laterSyncs, syncs }: EtcdMetrics): Syncs => {
  const rise = (kind: keyof Syncs) => Math.max(0, (laterSyncs ?? syncs)[kind] - syncs[kind])
  return { count: rise("count"), slow: rise("slow"), stalled: rise("stalled") }
}

/** Whether the metrics give a reason why a member that runs answers no client. */
export const explainsNoResponse = (metrics: EtcdMetrics): boolean =>
  !metrics.hasLeader || metrics.isDefragmenting || hasStalled(metrics)
