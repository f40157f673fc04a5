/** Why a replica's data is not current, although it is configured to follow its primary. */
import type { Detection } from "@coterie/election/rules"

import { countsDiffer, lacksEarlierKeys } from "../facts/keyGaps.ts"
import { awaitsFullSync, isLinked, isInFullSync, replicaState } from "../facts/replication.ts"
import { type Answer, type Answering, countOf, fieldOf, riseOf, type Server, type Shard } from "../facts/serverFacts.ts"
import { parseAddress } from "../replies.ts"
import { type Client, serverCommand } from "../valkeyCommands.ts"

/** One cause. By default it must last a moment. */
export interface SyncFault extends Omit<Detection, "members"> {
  /** It continues a sentence about the replica. */
  readonly symptom: string
  readonly advice: string
}

/** A shard whose primary answers. */
type Served = Shard & { readonly primary: Answering }

/** What to do about a replica that does not complete its full sync. */
export const checkItsDir = "if this persists, its log says why: check the free space and the permissions of its dir"

/** Such as `primaryauth`; Redis knows only the older name. */
export const loginSetting = ({ summary }: Answer, part: "auth" | "user"): string =>
  `${summary.version.startsWith("Valkey") ? "primary" : "master"}${part}`

/** Undefined if the replica is in sync, or is catching up with the stream of writes. */
export const syncFaultOf = (shard: Served, replica: Answering, client: Client): SyncFault | undefined => {
  const state = replicaState(shard, replica)
  if (state === "current") return otherKeys(shard.primary, replica)
  if (!isLinked(replica.answer))
    return (
      tooOld(shard.primary.answer, replica.answer) ??
      failingSync(shard, replica, client) ??
      dropsFullSync(shard, replica) ??
      loading(shard, replica) ?? { symptom: "is not replicating", advice: howToLink(shard.primary, replica) }
    )
  if (state === "cutOff")
    return {
      symptom: `replicates from another server, at ${dialedBy(replica)}`,
      advice: "check which server has that address now"
    }
  return replica.earlier === undefined || riseOf(replica, "master_repl_offset") > 0
    ? undefined
    : {
        lasts: 0,
        symptom: "receives no writes, though its connection is open",
        advice: "check the network between the two"
      }
}

const dialedBy = ({ answer }: Answering): string =>
  `${fieldOf(answer, "master_host")}:${fieldOf(answer, "master_port")}`

const otherKeys = (primary: Answering, replica: Answering): SyncFault | undefined => {
  if (primary.isMovingKeys || replica.isMovingKeys) return undefined
  const hasLasted = lacksEarlierKeys(primary, replica)
  return !hasLasted && !countsDiffer(primary.answer, replica.answer)
    ? undefined
    : {
        ...(hasLasted && { lasts: 0 }),
        impairs: "copy",
        symptom: "has other keys, though it has received every write",
        advice:
          countOf(replica.answer, "evicted_keys") > 0
            ? "it has evicted keys: set replica-ignore-maxmemory yes, and have it do a full sync"
            : "have it do a full sync"
      }
}

/** The oldest RDB version in which a server sends a full sync, which is also the newest that it is sure to read. */
const snapshotFormat = (version: string): number => {
  if (version.startsWith("Redis 7.0.")) return 10
  return version.startsWith("Valkey") || version.startsWith("Redis 7.2.") ? 11 : 12
}

const tooOld = (
  { summary: { version: wanted } }: Answer,
  { summary: { version: own } }: Answer
): SyncFault | undefined =>
  snapshotFormat(own) < snapshotFormat(wanted)
    ? {
        lasts: 0,
        symptom: `runs ${own}, which cannot read the snapshots of ${wanted}`,
        advice: `upgrade it to ${wanted}`
      }
    : undefined

/** Our own questions at the earlier survey count too, where we lack an optional right. */
const isRefusingRights = (primary: Server): boolean =>
  riseOf(primary, "errorstat_NOPERM") > (primary.earlier?.denied?.length ?? 0)

const isRefusingLogins = (primary: Server): boolean =>
  (["errorstat_WRONGPASS", "errorstat_NOAUTH", "cmdstat_auth"] as const).some((field) => riseOf(primary, field) > 0)

/**
 * The buffer may take longer to fill than the time between two surveys. So without a rise, the counter must account for
 * most full syncs.
 */
const overrunsBuffer = (primary: Answering): boolean => {
  const counter = "client_output_buffer_limit_disconnections"
  const dropped = countOf(primary.answer, counter)
  const fullSyncs = countOf(primary.answer, "sync_full")
  return (
    (riseOf(primary, counter) > 0 && fullSyncs > 1) || (Math.min(dropped, fullSyncs) >= 3 && 2 * dropped >= fullSyncs)
  )
}

const failingSync = (shard: Served, replica: Answering, client: Client): SyncFault | undefined => {
  const { primary, replicas } = shard
  const syncing = replicas.filter(({ earlier }) => earlier !== undefined && !isLinked(earlier))
  const requests = riseOf(primary, "sync_full")
  const isRefused = requests === 0 && (isRefusingLogins(primary) || isRefusingRights(primary))
  if (!syncing.includes(replica) || isRefused) return undefined
  const fault = { lasts: 0, symptom: "keeps requesting a full sync, and never finishes one" }
  if (overrunsBuffer(primary))
    return {
      ...fault,
      advice:
        "the writes meanwhile overrun the primary's client-output-buffer-limit; if the host has the memory, raise it",
      command: serverCommand(client, primary, raiseBuffer(primary.answer))
    }
  // It has asked since, and is neither loading nor linked.
  const hasGivenUp = syncing.length === 1 && !isInFullSync(shard, replica, "answer")
  // Each of them may ask for one full sync, unless it had done so already.
  const expected = syncing.filter((other) => !isInFullSync(shard, other, "earlier")).length
  return requests > (hasGivenUp ? 0 : expected) ? { ...fault, advice: "the logs of the two say why" } : undefined
}

const raiseBuffer = ({ settings }: Answer): string => {
  const limit = /(?:slave|replica) (\d+)/.exec(settings?.["client-output-buffer-limit"] ?? "")?.[1]
  const megabytes = Math.max(256, Math.ceil(Number(limit ?? 2 ** 28) / 2 ** 19))
  return `CONFIG SET client-output-buffer-limit 'replica ${megabytes}mb ${megabytes}mb 60'`
}

/** Each try begins with a partial sync that is refused. */
const dropsFullSync = (shard: Served, replica: Answering): SyncFault | undefined =>
  awaitsFullSync(shard, replica) &&
  !replica.answer.summary.isSyncing &&
  countOf(shard.primary.answer, "sync_partial_err") >= 3
    ? { symptom: "has requested a full sync, and has not finished it", advice: checkItsDir }
    : undefined

const loading = (shard: Served, replica: Answering): SyncFault | undefined => {
  if (!isInFullSync(shard, replica, "answer")) return undefined
  const { answer } = shard.primary
  // A full sync should take no longer than at 10 MB per second.
  const allowedMillis = 30_000 + answer.summary.usedBytes / 10_000
  return {
    lasts: 1000 * secondsOutOfSync(answer, replica.answer) > allowedMillis ? 0 : allowedMillis,
    cause: "loading",
    symptom: "is doing a full sync, and cannot take over yet",
    advice: "if this persists, the logs of the two say why"
  }
}

/** For how long the replica has been out of sync, at least. One that was never linked does not say since when. */
const secondsOutOfSync = (primary: Answer, replica: Answer): number =>
  Math.max(
    countOf(replica, "master_link_down_since_seconds"),
    countOf(primary, "rdb_current_bgsave_time_sec"),
    countOf(replica, "loading") * (countOf(replica, "server_time_usec") / 1e6 - countOf(replica, "loading_start_time"))
  )

/** A cluster with TLS on its bus gives replicas the TLS port of their primary. */
export const dialsTlsInPlain = ({ settings }: Answer): boolean =>
  settings?.["tls-cluster"] === "yes" && settings["tls-replication"] === "no"

const howToLink = (primary: Answering, replica: Answering): string => {
  const { answer, primaryAddress } = replica
  const host = fieldOf(answer, "master_host")
  if (host !== undefined && primaryAddress !== undefined && parseAddress(primaryAddress).host !== host)
    return `it still connects to ${host}, the primary's former address; restart it, and keep its files`
  if (dialsTlsInPlain(answer)) return "it has tls-cluster without tls-replication: set tls-replication yes"
  if (isRefusingRights(primary))
    return `its primary is refusing commands for lack of a permission: see ACL LOG there, and give the replica's ${loginSetting(answer, "user")} +psync +sync +replconf +ping`
  return isRefusingLogins(primary)
    ? `its primary is rejecting authentication attempts: check ${loginSetting(answer, "auth")} and ${loginSetting(answer, "user")} on the replica`
    : `its log says why it cannot sync with ${dialedBy(replica)}`
}
