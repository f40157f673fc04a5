/**
 * A restored database above its quota would refuse every write. The file's size proves nothing, because it includes
 * history and free pages.
 */
import { formatBytes } from "@coterie/election/rules"
import { Duration, Effect } from "effect"

import { type Access, askReplica, awaitResponse } from "../../askReplica.ts"
import { adminOf } from "./adminOf.ts"
import { gaugeOf } from "./core/gaugeOf.ts"

/** A fuller database is shrunk first, or it might take only a few writes. */
const roomyShare = 0.8

const hasCompacted = (metrics: string): boolean =>
  gaugeOf(metrics, "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count") !== 0

/**
 * Fails if the data cannot fit, and returns warnings. `isCompacting`: the restore has told etcd to drop the history,
 * which it does after its start.
 */
export const fitQuota = Effect.fnUntraced(function* (access: Access, url: string, isCompacting: boolean) {
  const measure = Effect.map(askReplica(access, `${url}/metrics`), (response) => {
    const size = gaugeOf(response?.body ?? "", "etcd_mvcc_db_total_size_in_bytes")
    // A negative quota is none.
    const quota = gaugeOf(response?.body ?? "", "etcd_server_quota_backend_bytes")
    return { quota, share: size / quota, size }
  })
  if ((yield* measure).share >= roomyShare) {
    if (isCompacting) yield* awaitResponse(access, `${url}/metrics`, hasCompacted)
    yield* (yield* adminOf(access, url)).defragment(Duration.minutes(30))
  }
  const { quota, share, size } = yield* measure
  if (Number.isNaN(share)) return ["could not check whether the backup fits the quota"]
  if (share < roomyShare) return []
  const sentence = `the backup's data needs ${formatBytes(size)}, and the quota is ${formatBytes(quota)}; raise --quota-backend-bytes in the profile, or the group's --max-size`
  return share < 1 ? [sentence] : yield* Effect.fail(sentence)
}, Effect.scoped)
