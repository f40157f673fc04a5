/** Combines the responses of one rqlite node. */
import { silenceOf } from "../../core/silenceOf.ts"
import type { ListedMember } from "../../raft/RaftSurvey.ts"
import type { NodeReading, StatusReading } from "../replies.ts"
import type { RqliteCounters, RqliteHealth, RqliteState } from "../RqliteSurvey.ts"

type Nodes = ReadonlyMap<string, NodeReading>

/** The members in an answer of `/nodes`. */
export const membersOf = (nodes: Nodes | undefined): ReadonlyArray<ListedMember> =>
  [...(nodes ?? [])].map(([id, { apiOrigin, isVoter, raftAddress }]) => ({
    id,
    name: id,
    isVoter,
    peerAddress: raftAddress,
    origin: apiOrigin
  }))

const linksOf = (nodes: Nodes): RqliteState["links"] =>
  new Map([...nodes].map(([id, { detail, reachable }]) => [id, reachable ? "up" : silenceOf(detail)]))

/** A later poll has less time, so its timeout does not overrule what an earlier one has found. */
const linksAfter = (before: RqliteState | undefined, nodes: Nodes | undefined): RqliteState["links"] =>
  new Map([
    ...(before?.links ?? []),
    ...[...linksOf(nodes ?? new Map())].filter(
      ([id, link]) => link === "up" || link.cause !== "timedOut" || before?.links.has(id) !== true
    )
  ])

/**
 * Whether `/nodes` is worth asking again. rqlite keeps its connections to a node that has restarted, and each fails
 * once. While a peer hangs, there is no time for that.
 */
export const hasStaleConnection = (nodes: Nodes): boolean => {
  const failures = [...linksOf(nodes).values()].filter((link) => link !== "up")
  return (
    failures.some(({ detail }) => /broken pipe|connection reset|\bEOF\b/.test(detail)) &&
    failures.every(({ cause }) => cause !== "timedOut")
  )
}

/** This many polls take longer than `contactMillisMax`, so a leader that stopped before the first one does not count. */
const pollsMin = 4
const contactMillisMax = 500

const hearsLeader = ({ contactMillis = Infinity }: RqliteHealth, before: RqliteState | undefined) =>
  (before?.looks.count ?? 0) >= pollsMin && contactMillis < contactMillisMax

/** The state of a node that gave its status. What was not asked again is taken from `before`. */
export const stateOf = (
  { health, startTime, status }: StatusReading,
  nodes: Nodes | undefined,
  counters: RqliteCounters | undefined,
  before?: RqliteState
): RqliteState => {
  const { applied = 0, leader, nonVoters, self, term = 0, version, voters } = status
  const known = [...membersOf(nodes), ...(before?.members ?? [])]
  const replicas = [...voters, ...nonVoters]
  // A node that has a leader takes part, whatever it calls itself: its listed address may be another name for it. Another member's is not.
  const isListed = leader !== undefined && replicas.every(({ address }) => address !== health.raftAddress)
  const listedAddress = isListed ? replicas.find(({ id }) => id === self)?.address : undefined
  return {
    id: self,
    peerAddress: listedAddress ?? health.raftAddress,
    version,
    runId: startTime,
    members: replicas.map((replica) => ({
      id: replica.id,
      name: replica.id,
      isVoter: voters.includes(replica),
      peerAddress: replica.address,
      peerOrigin: health.hasPeerTls ? `https://${replica.address}` : undefined,
      origin: known.find(({ id, origin }) => id === replica.id && origin !== undefined)?.origin
    })),
    leader,
    hearsLeader: hearsLeader(health, before),
    // `fsm_index` skips the entries that hold no command, so it never reaches the commit index of a cluster at rest.
    log: {
      term,
      committed: health.committed,
      applied: health.fsmPending === 0 ? applied : (health.fsmIndex ?? 0)
    },
    links: linksAfter(before, nodes),
    health,
    counters,
    looks: pollsAfter(before, counters),
    pages: pagesAfter(before, health.database?.usedPages)
  }
}

const pagesAfter = (before: RqliteState | undefined, used: number | undefined): RqliteState["pages"] =>
  used === undefined
    ? undefined
    : { min: Math.min(used, before?.pages?.min ?? used), max: Math.max(used, before?.pages?.max ?? used) }

const pollsAfter = (before: RqliteState | undefined, counters: RqliteCounters | undefined) => {
  const { count, withNewErrors } = before?.looks ?? { count: 0, withNewErrors: 0 }
  const hasNewErrors = (counters?.statementErrors ?? 0) > (before?.counters?.statementErrors ?? Infinity)
  return { count: count + 1, withNewErrors: withNewErrors + Number(hasNewErrors) }
}

/** The state of a node whose status hangs, though it answers other requests. */
export const busyState = (origin: string, nodes: Nodes, counters: RqliteCounters | undefined): RqliteState => ({
  id: [...nodes].find(([, { apiOrigin }]) => apiOrigin === origin)?.[0],
  version: undefined,
  members: membersOf(nodes),
  leader: [...nodes].find(([, { isLeader }]) => isLeader)?.[0],
  log: undefined,
  links: linksOf(nodes),
  health: undefined,
  counters,
  looks: { count: 1, withNewErrors: 0 }
})
