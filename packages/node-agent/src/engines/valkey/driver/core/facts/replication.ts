/** How well replicas follow their primaries. */
import type { ReplicaCopy } from "@coterie/election"

import { type Answer, type Answering, answers, countOf, fieldOf, type Server, type Shard } from "./serverFacts.ts"

/**
 * A replica that is receiving counts as current up to this many bytes behind: its primary was not asked at the same
 * instant.
 */
const lagBytesMax = 2 ** 20

/** Whether a replica has finished its full sync, and is connected to a primary. */
export const isLinked = ({ summary }: Answer): boolean => summary.isReplicating === true

/** How much of the stream of writes a server has. */
export const offsetOf = (answer: Answer | undefined): number => countOf(answer, "master_repl_offset")

/** Whether both have the same stream of writes. */
export const shareHistory = (one: Answer, other: Answer): boolean =>
  fieldOf(one, "master_replid") === fieldOf(other, "master_replid")

/** The state of a replica that answers. */
export const replicaState = (shard: Shard, replica: Answering): ReplicaCopy["state"] => {
  const { primary } = shard
  const { answer, primaryId } = replica
  if (primaryId !== primary.id) return "cutOff"
  if (!isLinked(answer)) return isInFullSync(shard, replica, "answer") ? "behind" : "cutOff"
  if (primary.answer === undefined) return "unknown"
  if (!shareHistory(answer, primary.answer)) return "cutOff"
  const isReceiving = countOf(answer, "master_last_io_seconds_ago") <= 1
  const lag = offsetOf(primary.earlier ?? primary.answer) - offsetOf(answer)
  return lag <= (isReceiving && primary.earlier === undefined ? lagBytesMax : 0) ? "current" : "behind"
}

/** A replica that waits for its full sync to begin is connected, but only its primary says so. */
export const isInFullSync = ({ primary, replicas }: Shard, replica: Server, when: "answer" | "earlier"): boolean => {
  const own = replica[when]
  const ofPrimary = primary[when]
  if (own === undefined || isLinked(own)) return false
  if (own.summary.isSyncing || ofPrimary === undefined) return own.summary.isSyncing
  return (
    ofPrimary.summary.connectedReplicas >= replicas.filter(answers).length ||
    ofPrimary.links.some(({ isOnline, port }) => !isOnline && port === countOf(own, "tcp_port"))
  )
}

/** How the shard's primary sees the replica. */
export const linkOf = ({ primary }: Shard, { ipAddress }: Server) =>
  primary.answer?.links.find(({ address }) => address === ipAddress)

/**
 * A replica that cannot create the file for a full sync blocks for seconds at each try. Its primary has sent the data,
 * and hears of no progress.
 */
export const awaitsFullSync = (shard: Shard, replica: Server): boolean => {
  const link = linkOf(shard, replica)
  return link?.isOnline === true && link.offset === 0 && offsetOf(shard.primary.answer) > 0
}

/** The replica of a failed primary that has the most of its writes. */
export const successorIn = <S extends Server>({ primary, replicas }: Shard<S>): Answering<S> | undefined =>
  replicas
    .filter(answers)
    .filter(({ primaryId }) => primaryId === primary.id)
    .toSorted((a, b) => offsetOf(b.answer) - offsetOf(a.answer) || b.answer.summary.keys - a.answer.summary.keys)[0]
