/**
 * How a voter goes on voting during a deploy of another list or lease.
 *
 * Suppose that c is dead, and a deploy has given a the list a, b, c, d. b still has a, b, c. Neither list has a
 * majority, so no node leads, a is never ready, and the deploy never reaches b. So a keeps voting under its earlier
 * settings, as if the deploy had not reached it, until a majority runs the new ones. It does not bid under them.
 *
 * Such a vote is as safe as a rollback of a. It lasts for the earlier lease, and the disk keeps the earlier settings,
 * against which the next start is checked. a has only one vote for both settings, and its first vote under the new ones
 * ends this for good.
 */
import { quorumSize } from "../../../core/quorumSize.ts"
import { isSameList, withDoubt } from "./changedList.ts"
import { decideGrant } from "./leaseAcceptor.ts"
import { nothing, persisted, type Step } from "./leaseBid.ts"
import { configOf, isUnlisted, type LeasedQuorumState, liveMembers } from "./leasedQuorumState.ts"
import type { LeaseAnswer, LeaseRefusal, LeaseRequest, LeaseSettings } from "./leaseMessages.ts"
import { mayElectApart } from "./votedUnder.ts"

const configIn = (settings: LeaseSettings): string => configOf(settings.voters, settings, settings.listVersion)

/** Whether a deploy may have taken this node from these settings to its own. */
export const mayPrecede = ({ config, listVersion, members, self }: LeasedQuorumState, other: LeaseSettings): boolean =>
  other.listVersion === listVersion &&
  other.voters.includes(self) &&
  configIn(other) !== config &&
  (isSameList(other.voters, members) || (listVersion === 0 && !mayElectApart(other, { voters: members, listVersion })))

/** Whether this node would now lend its vote to a node with this configuration, which is not its own. */
export const votesAsBefore = (state: LeasedQuorumState, config: string, nowMillis: number): boolean => {
  const { acceptor, claims, earlier, members, others } = state
  if (earlier === undefined || config !== configIn(earlier) || !mayPrecede(state, earlier)) return false
  if (claims.some(({ settings, untilMillis }) => nowMillis < untilMillis && configIn(settings) !== config)) return false
  if (acceptor.promised === 0 && !isSameList(earlier.voters, members) && !isConfirmed(state, config)) return false
  const agreeing = liveMembers(state, nowMillis).filter((id) => !others.has(id))
  // A majority of voters that doubt their list elects nobody.
  return agreeing.length < quorumSize(members.length) || acceptor.listDoubt !== undefined
}

/**
 * A voter without a file has only another member's word for the earlier list, and that member may have missed later
 * ones. So a majority must have responded, of which none has voted under anything else.
 */
const isConfirmed = ({ members, others, peers }: LeasedQuorumState, config: string): boolean =>
  peers.size + 1 >= quorumSize(members.length) &&
  [...peers].every(([id, { lastVote }]) => lastVote === "" || (lastVote ?? others.get(id)?.config) === config)

/** What a response says of a deploy that is under way. */
export const deployNews = (
  state: LeasedQuorumState,
  asker: string,
  nowMillis: number
): Pick<LeaseAnswer, "isUnlisted" | "lastVote"> => {
  const lastVote = state.acceptor.promised === 0 ? "" : state.earlier && configIn(state.earlier)
  return {
    ...(lastVote !== undefined && { lastVote }),
    ...(isUnlisted(state, asker, nowMillis) && { isUnlisted: true })
  }
}

/**
 * Whether this node may yet vote under a list that is neither its own nor the asker's. The asker must then not count it
 * for rule 1 of `changedList.ts`.
 */
export const mayVoteElsewhere = (state: LeasedQuorumState, { config, settings }: LeaseRequest): boolean => {
  const { acceptor, earlier, members } = state
  const isAskers = (voters: ReadonlyArray<string>) => settings !== undefined && isSameList(settings.voters, voters)
  if (config === state.config || isAskers(members)) return false
  if (acceptor.promised === 0) return true
  if (earlier === undefined || config === configIn(earlier)) return false
  return !isSameList(earlier.voters, members) && !isAskers(earlier.voters) && mayPrecede(state, earlier)
}

/** Decides on a bid or renewal under the earlier settings. The doubt of `changedList.ts` concerns only the new list. */
export const voteAsBefore = (
  state: LeasedQuorumState,
  earlier: LeaseSettings,
  { from, message, nowMillis }: { readonly from: string; readonly message: LeaseRequest; readonly nowMillis: number }
): readonly [LeasedQuorumState, "granted" | LeaseRefusal] => {
  const { earlierLeaseMillis, listDoubt } = state.acceptor
  const { leaseMillis, listVersion, voters } = earlier
  const [acceptor, verdict] = decideGrant({ ...state.acceptor, listDoubt: undefined }, from, message, {
    nowMillis,
    leaseMillis
  })
  if (verdict !== "granted") return [state, verdict]
  const voted = {
    ...state,
    acceptor: { ...acceptor, earlierLeaseMillis },
    earlier: state.earlier?.waitMillis === undefined ? earlier : { voters, leaseMillis, listVersion },
    allowingLeap: state.allowingLeap.difference(new Set([state.self])),
    highestEpoch: Math.max(state.highestEpoch, acceptor.promised)
  }
  return [
    withDoubt(voted, listDoubt && { ...listDoubt, ofEarlier: new Set(listDoubt.ofEarlier).add(state.self) }),
    verdict
  ]
}

/** Once in each lease, saves what is left of the wait for a longer lease, so that a restart does not begin it again. */
export const saveWait = (state: LeasedQuorumState, nowMillis: number): Step => {
  const { acceptor, cannotSave, earlier, timing } = state
  if (earlier === undefined || acceptor.startedBlank || cannotSave) return [state, nothing]
  const waitMillis = Math.ceil(acceptor.bootUntilMillis - nowMillis)
  if (waitMillis <= 0 || (earlier.waitMillis ?? earlier.leaseMillis) - waitMillis < timing.leaseMillis)
    return [state, nothing]
  const next = { ...state, earlier: { ...earlier, waitMillis } }
  return [next, persisted(state, next)]
}

/**
 * A voter cannot follow a leader that is not on its list, and would never be ready. So while a member's list omits this
 * node, as in a deploy that adds or removes it, this node lets the others lead. Over HTTP that member refuses its
 * messages, so the others pass the news on.
 */
export const standBackIfUnlisted = (
  state: LeasedQuorumState,
  { isUnlisted: isTold = false, settings }: LeaseAnswer,
  nowMillis: number
): LeasedQuorumState => {
  const { listVersion, members, self, timing } = state
  const isDeploy =
    settings?.listVersion === 0 && listVersion === 0 && !mayElectApart(settings, { voters: members, listVersion })
  const omitted = members.filter((id) => (isDeploy && !settings.voters.includes(id)) || (id === self && isTold))
  const untilMillis = nowMillis + timing.deadAfterMillis
  return omitted.length === 0
    ? state
    : { ...state, unlisted: new Map([...state.unlisted, ...omitted.map((id) => [id, untilMillis] as const)]) }
}
