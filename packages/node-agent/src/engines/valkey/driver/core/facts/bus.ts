/** Which servers know and reach each other over the cluster bus. */
import type { ClusterFacts, ClusterServer, ClusterShard, Opinion } from "./ClusterFacts.ts"
import { type Answering, answers, refusalOf } from "./serverFacts.ts"

/** A ping between two servers that run is answered long before this. */
const pingMillisMax = 2000

/** The flag `fail` is no evidence: it stays for a while after a server has returned. */
export const isBroken = ({ node, waitedMillis }: Opinion): boolean =>
  node.flags.includes("fail?") || node.flags.includes("noaddr") || waitedMillis > pingMillisMax

/** Whether most of the other servers cannot reach a server that runs. */
export const isCutOff = ({ opinions }: ClusterServer): boolean => 2 * opinions.filter(isBroken).length > opinions.length

/** Whether either of the two cannot reach the other. */
export const areApart = (one: ClusterServer, other: ClusterServer): boolean => misses(one, other) || misses(other, one)

const misses = (from: ClusterServer, to: ClusterServer): boolean =>
  to.opinions.some((opinion) => opinion.of === from.id && isBroken(opinion))

/** Whether most of the other servers reach it; undefined when no other server answers. */
export const isReachedByPeers = ({ opinions }: ClusterServer): boolean | undefined => {
  const reaching = opinions.filter(
    ({ isMarkedFailed, node, waitedMillis }) => node.isConnected && !isMarkedFailed && waitedMillis < 500
  )
  return opinions.length === 0 ? undefined : 2 * reaching.length > opinions.length
}

/** Whether some other server has marked it as failing or failed. */
export const isSuspected = ({ opinions }: ClusterServer): boolean =>
  opinions.some(({ isMarkedFailed }) => isMarkedFailed)

/** Whether it is unreachable, and the others have marked it as failed. */
export const hasFailed = (server: ClusterServer): boolean =>
  !answers(server) && refusalOf(server) !== "unreadable" && isReachedByPeers(server) === false && isSuspected(server)

/** Whether the second server has answered without a line about the first. */
export const isUnknownAt = (server: ClusterServer, { answer, id }: ClusterServer): boolean =>
  id !== server.id && (answer?.nodes.length ?? 0) > 0 && !server.opinions.some(({ of }) => of === id)

/** Whether so many primaries do not know or reach the replica that it cannot win their vote. */
export const lacksVoters = ({ shards }: ClusterFacts, { primary }: ClusterShard, replica: ClusterServer): boolean => {
  const voters = shards.map((shard) => shard.primary).filter((voter) => voter !== primary)
  const strangers = voters.filter(
    (voter) => isUnknownAt(replica, voter) || (answers(voter) && answers(replica) && areApart(replica, voter))
  )
  return strangers.length > 0 && 2 * (voters.length - strangers.length) <= shards.length
}

/** Whether the server has run one of these subcommands of `CLUSTER` since it started. */
export const hasRun = (
  { answer }: Answering,
  ...names: ReadonlyArray<
    "addslots" | "addslotsrange" | "forget" | "meet" | "migration" | "set-config-epoch" | "setslot" | "syncslots"
  >
): boolean => names.some((name) => `cmdstat_cluster|${name}` in answer.fields)
