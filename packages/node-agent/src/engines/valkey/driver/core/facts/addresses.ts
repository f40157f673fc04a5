/** Unreachable servers that are running, or may be, at an address that cannot be reached from here. */
import { hasFailed, isReachedByPeers, isSuspected } from "./bus.ts"
import type { ClusterFacts, ClusterServer } from "./ClusterFacts.ts"
import { answers, fieldOf, refusalOf } from "./serverFacts.ts"

/** Whether nothing at all answers at its address. */
const isUnreached = (server: ClusterServer): boolean =>
  !answers(server) &&
  refusalOf(server) === undefined &&
  ["refused", "timedOut", "nameNotFound", "unknown"].includes(server.failure?.cause ?? "")

/** Whether it answers at the configured address, and not at the one that it announces. */
export const answersElsewhere = (server: ClusterServer): boolean =>
  answers(server) && server.failure !== undefined && !["certificate", "login"].includes(server.failure.cause)

/** No client anywhere can reach the host "?". */
const hasHost = ({ name }: ClusterServer): boolean => !name.startsWith("?:")

/**
 * Through a forwarded port or a proxy, one server answers and reports the others as up. Its own address is then as good
 * as theirs.
 */
export const withServersOutOfReach = (servers: ReadonlyArray<ClusterServer>): ReadonlyArray<ClusterServer> => {
  const [only, second] = servers.filter(answers)
  if (only === undefined || second !== undefined || !hasHost(only)) return servers
  const beyond = servers.filter((server) => isUnreached(server) && hasHost(server) && isReachedByPeers(server) === true)
  if (beyond.length === 0 && servers.length > 1) return servers
  const reachedHere = answersElsewhere(only) ? { ...only, failure: undefined, isOutOfReach: true } : only
  return servers.map((server) => {
    if (server === only) return reachedHere
    return beyond.includes(server) ? { ...server, isOutOfReach: true } : server
  })
}

/** A server is marked as failing only when nothing at all arrives from it. And one that has stopped leaves no link open. */
export const isHeardFrom = ({ answering }: ClusterFacts, server: ClusterServer): boolean =>
  isUnreached(server) &&
  server.opinions.some(({ isMarkedFailed, of, waitedMillis }) => {
    const answer = answering.find(({ id }) => id === of)?.answer
    const isOverdue = waitedMillis > Number(answer?.settings?.["cluster-node-timeout"] ?? Infinity) + 1000
    const isLinked =
      server.failure?.cause === "refused" && waitedMillis > 1000 && answer?.linksFrom?.includes(server.id) === true
    return !isMarkedFailed && fieldOf(answer, "loading") !== "1" && (isOverdue || isLinked)
  })

/**
 * Whether the only server that answers has moved or restarted, and reaches none of the others. They may all run:
 * servers tell each other a new address, but not when all get one at once.
 */
export const hasLostContact = ({ answering: [only, second], servers }: ClusterFacts): boolean =>
  only !== undefined &&
  second === undefined &&
  servers.length > 1 &&
  (only.failure !== undefined || fieldOf(only.answer, "cluster_stats_messages_received") === "0") &&
  servers.every((other) => other === only || (refusalOf(other) !== "unreadable" && isSuspected(other)))

/**
 * The servers that have failed without a sign that they have stopped, if they have most of the votes. They may be a
 * working cluster.
 */
export const farSide = ({ servers, shards }: ClusterFacts): ReadonlyArray<ClusterServer> => {
  const far = servers.filter(
    (server) => isUnreached(server) && server.failure?.cause !== "refused" && hasFailed(server)
  )
  return 2 * shards.filter(({ primary }) => far.includes(primary)).length > shards.length ? far : []
}

/** Whether an unreachable server may well run, at another address or across a network split. */
export const mayRunElsewhere = (facts: ClusterFacts, server: ClusterServer): boolean =>
  isHeardFrom(facts, server) ||
  server.replicatesFrom !== undefined ||
  hasLostContact(facts) ||
  farSide(facts).includes(server)
