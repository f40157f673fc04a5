/**
 * Links between followers that drop every packet. No Raft message shows that until the leader stops, and etcd 3.7 goes
 * on counting such a connection as active. The members' probes show that a link has failed at some time, and its
 * heartbeats show whether it still does.
 */
import { deadLink } from "../../raft/core/rules/links.ts"
import type { WatchedLink } from "../../raft/RaftSurvey.ts"
import type { EtcdMetrics, EtcdState, EtcdSurvey } from "../EtcdSurvey.ts"
import type { EtcdRunning, EtcdView } from "./EtcdFacts.ts"

/** Each of the two connections to a peer carries a heartbeat once in this time. */
export const heartbeatMillis = 5000 / 3

/**
 * How many more results a member's probes of this peer have than if none had failed. Two probers each record a result 5
 * s after the start, and then every 30 s, or every 5 s while they fail. `Date` is rounded down.
 */
export const surplusProbes = ({ last: { metrics } }: EtcdRunning, peer: string): number =>
  metrics?.uptimeSeconds === undefined
    ? 0
    : (metrics.probes?.get(peer) ?? 0) - 2 * (1 + Math.floor((metrics.uptimeSeconds - 3) / 30))

const uptimeOf = ({ last }: EtcdRunning): number => last.metrics?.uptimeSeconds ?? Infinity

const reportsUp = (one: EtcdRunning, other: EtcdRunning): boolean => one.last.links.get(other.id) === "up"

/**
 * The pairs of followers whose link has failed while both were running. The older one's probes also fail during the
 * other's restart.
 */
export const doubtfulLinks = ({ leader, running }: EtcdView): ReadonlyArray<readonly [EtcdRunning, EtcdRunning]> => {
  const youngestFirst = running
    .filter(({ id, isVoter }) => isVoter && leader !== undefined && id !== leader.id)
    .toSorted((a, b) => uptimeOf(a) - uptimeOf(b))
  return youngestFirst.flatMap((one, index) =>
    youngestFirst
      .slice(index + 1)
      .filter((other) => reportsUp(one, other) && reportsUp(other, one) && surplusProbes(one, other.id) > 0)
      .map((other) => [one, other] as const)
  )
}

/**
 * A member's metrics at the start, in the middle and at the end of a time that is a little longer than
 * `heartbeatMillis`.
 */
export type Samples = readonly [EtcdMetrics, EtcdMetrics, EtcdMetrics]

/**
 * Whether the member got fewer heartbeats than its `peers` send. etcd counts them all as from id 0, and their size
 * depends on its version. What a follower sends to another in half of the time is at most one peer's share.
 */
export const missesHeartbeats = ([first, middle, last]: Samples, to: string, peers: number): boolean => {
  const sent = ({ sentBytes }: EtcdMetrics) => sentBytes?.get(to) ?? 0
  const received = (from: string) => (last.receivedBytes.get(from) ?? 0) - (first.receivedBytes.get(from) ?? 0)
  const share = Math.max(sent(middle) - sent(first), sent(last) - sent(middle))
  return received(to) === 0 && received("0") < peers * share
}

/** The survey in which both ends of a link that carries nothing report it as down. */
export const withDeadLinks = (survey: EtcdSurvey): EtcdSurvey => {
  const dead = (survey.watchedLinks ?? []).filter(({ isUp }) => !isUp)
  const corrected = (state: EtcdState): EtcdState => ({
    ...state,
    links: new Map(
      [...state.links].map(([id, link]) => [id, dead.some((one) => joins(one, state, { id })) ? deadLink : link])
    )
  })
  return {
    ...survey,
    answers: survey.answers.map(({ first, last, ...rest }) => ({
      ...rest,
      first: corrected(first),
      last: last && corrected(last)
    }))
  }
}

type End = Pick<EtcdState, "id">

/** Whether the link is the one between these members. */
export const joins = ({ ids }: WatchedLink, ...ends: readonly [End, End]): boolean =>
  ids.every((id) => ends.some((end) => end.id === id))
