/** What an etcd member says about itself. Ids are hexadecimal, as `etcdctl` prints them. */
import { isDowngrade } from "../../core/isDowngrade.ts"
import type { ListedMember } from "../../raft/RaftSurvey.ts"
import type { EtcdMetrics, EtcdState, EtcdStatus } from "../EtcdSurvey.ts"

export interface EtcdMember {
  /** Hexadecimal, as etcd's own tools print it. */
  readonly id: string
  /** Its `--name`; its id until it has started. */
  readonly name: string
  /** Its name if no other member has that, otherwise its id. */
  readonly replica: string
  readonly isLearner: boolean
  readonly peerUrls: ReadonlyArray<string>
  readonly clientUrls: ReadonlyArray<string>
  /** Of the first peer URL, host:port. */
  readonly peerAddress: string
  /** Of the client URLs with http or https; none while it has not started. */
  readonly origins: ReadonlyArray<string>
}

/** The outcome of a linearizable read. The revision needs permission to read. */
export interface LinearizableRead {
  readonly isConfirmed: boolean
  readonly revision: number | undefined
}

/** A member, with the first of its origins that is as safe as the local one. */
export const listedOf = (
  { id, isLearner, origins, peerAddress, peerUrls: [peerUrl = ""], replica }: EtcdMember,
  local: string
): ListedMember => ({
  id,
  name: replica,
  isVoter: !isLearner,
  peerAddress,
  peerOrigin: /^https?:/.test(peerUrl) ? URL.parse(peerUrl)?.origin : undefined,
  origin: origins.find((origin) => !isDowngrade(local, origin)) ?? origins[0]
})

/**
 * In older versions, `member update` makes a learner a voter in the list and in its status, but not in Raft. Only its
 * metrics still tell.
 */
export const lacksVote = ({ isLearner }: EtcdStatus, metrics: EtcdMetrics | undefined): boolean =>
  !isLearner && metrics?.isLearner === true && !metrics.isLeader

/** The state of a member that gave its status. */
export const stateOf = (
  status: EtcdStatus,
  { members, metrics: given }: Pick<EtcdState, "members" | "metrics">,
  { isConfirmed, revision }: LinearizableRead
): EtcdState => {
  const { applied, clusterId, committed, id, isLearner, leader, term, version } = status
  // A load balancer may pass each request to another member.
  const metrics = given?.id === id ? given : undefined
  return {
    id,
    clusterId,
    version,
    runId: metrics?.startTime,
    members,
    leader,
    log: { term, committed, applied },
    // A learner serves no linearizable read.
    isConfirmed: isLearner ? undefined : isConfirmed,
    lacksVote: lacksVote(status, metrics),
    links: linksOf(id, given, members),
    status,
    metrics,
    revision
  }
}

/** The state of a member of which only the metrics answered. */
export const withoutStatus = (metrics: EtcdMetrics, members: ReadonlyArray<ListedMember>): EtcdState => ({
  id: metrics.id,
  version: undefined,
  members,
  leader: metrics.isLeader ? metrics.id : undefined,
  hidesLeader: metrics.hasLeader && !metrics.isLeader,
  log: undefined,
  links: linksOf(metrics.id, metrics, members),
  status: undefined,
  metrics,
  revision: undefined
})

/** Metrics of another member, as through a load balancer, still show who is up: that member, and those that it reaches. */
const linksOf = (
  self: string,
  metrics: EtcdMetrics | undefined,
  members: ReadonlyArray<ListedMember>
): EtcdState["links"] =>
  new Map(
    (metrics === undefined ? [] : members)
      .filter(({ id }) => id !== self)
      .map(({ id }) => [
        id,
        id === metrics?.id || metrics?.peers.get(id) === true
          ? "up"
          : { cause: "unknown", detail: "its peers have no connection to it" }
      ])
  )
