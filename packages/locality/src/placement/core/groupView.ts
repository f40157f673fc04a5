/**
 * Builds a policy's view of a group from the engine's reading and the round trips that this agent has measured or
 * received.
 */
import { type Freshness, newestRound } from "../../latency/core/latencyMatrix.ts"
import type { Round } from "../../latency/core/linkRounds.ts"
import { type GroupStatus, placeOf, type Reachability, type Reading } from "./engineReading.ts"
import type { PlacementLimits, PlacementState } from "./placementState.ts"
import { distancesBetween, distancesFrom } from "./policy/quorumDistances.ts"
import type { QuorumView } from "./policy/QuorumView.ts"
import { agentCooldownMillis } from "./transfer/attempts.ts"
import type { UnfitVoters } from "./transfer/unfitVoters.ts"

/** When a measurement counts: for 5 minutes, or three passes when those take longer. */
export const freshnessAt = (
  { intervalMillis, minRounds }: Pick<PlacementLimits, "intervalMillis" | "minRounds">,
  nowMillis: number
): Freshness => ({ nowMillis, minRounds, maxAgeMillis: Math.max(300_000, 3 * intervalMillis) })

/** The group as it is now. */
export const groupView = (
  state: PlacementState,
  { abilities, status }: Reading,
  reachability: Reachability,
  nowMillis: number
): QuorumView => {
  const { limits, matrix, stance } = state
  const { electing, leader, self, term, voters } = status
  const rounds = newestRounds(state, status)
  const unfit = unfitVoters(state, status.group, nowMillis)
  const places = voters.map(placeOf)
  return {
    nowMillis,
    self,
    leader,
    term,
    electing,
    voters: voters.map((voter) => {
      const { detail, reachable = false } = reachability.get(voter.id) ?? {}
      return {
        id: voter.id,
        alive: voter.id === self || reachable,
        detail: (reachable ? rounds.get(voter.id)?.detail : detail) ?? "the engine gave no reason",
        ineligible: isDraining(state, voter) ? "draining" : unfit?.get(voter.id)?.obstacle,
        appendMillis: 0,
        penaltyMillis: 0
      }
    }),
    distances:
      limits.policy === "nearestPeer"
        ? distancesFrom(
            voters.findIndex(({ id }) => id === self),
            voters.map(({ id }) => rounds.get(id)?.bestMillis)
          )
        : distancesBetween(
            matrix,
            places,
            freshnessAt(limits, nowMillis),
            limits.allowEstimated ? "coordinates" : "triangle"
          ),
    origins: [],
    paused: stance === "paused",
    draining: stance === "draining",
    targeted: abilities.targeted,
    assigned: assignment(state, status.group),
    agentRestMillis: agentCooldownMillis(state, nowMillis)
  }
}

/** A drain cannot wait for an earlier finding to expire, so it goes by its own inspections. */
const unfitVoters = (
  { groups, pass, stance }: PlacementState,
  group: string,
  nowMillis: number
): UnfitVoters | undefined => {
  const handOver = pass?.handOvers.get(group)
  if (handOver !== undefined) return handOver.unfit
  const passedOver = stance === "draining" ? undefined : groups.get(group)?.passedOver
  return passedOver !== undefined && nowMillis < passedOver.untilMillis ? passedOver.voters : undefined
}

/** More than any operation costs. */
const endlessMillis = 1e9

/**
 * Every policy obeys an operator. Only `quorumLatency` heeds a balancer: the others don't aim at speed, or cannot tell
 * what a detour costs.
 */
const assignment = ({ assignments, limits }: PlacementState, group: string): QuorumView["assigned"] => {
  const id = assignments.wanted.get(group)
  if (id === undefined) return undefined
  if (assignments.kept?.has(group) === true) return { id, maxDetourMillis: endlessMillis, isKept: true }
  return limits.policy === "quorumLatency" ? { id, maxDetourMillis: assignments.maxDetourMillis } : undefined
}

/**
 * The place from which this node measures for the group. It must vote; `nearestPeer` needs the measurements of the
 * leader alone.
 */
export const measuringPlace = (
  { limits }: PlacementState,
  { leader, self, voters }: GroupStatus
): string | undefined => {
  const own = voters.find(({ id }) => id === self)
  return own === undefined || (limits.policy === "nearestPeer" && leader !== self) ? undefined : placeOf(own)
}

/** The newest round to each other voter that this node probed, by id. */
const newestRounds = (state: PlacementState, status: GroupStatus): ReadonlyMap<string, Round> => {
  const from = measuringPlace(state, status)
  const rounds = new Map<string, Round>()
  if (from === undefined) return rounds
  for (const peer of status.voters) {
    const round = peer.id === status.self ? undefined : newestRound(state.matrix, from, placeOf(peer))
    if (round !== undefined) rounds.set(peer.id, round)
  }
  return rounds
}

/** Round trips in ms of the newest rounds, by voter; a voter that did not answer has none. */
export const newestRow = (state: PlacementState, { status }: Reading): ReadonlyMap<string, number> =>
  new Map(
    [...newestRounds(state, status)].flatMap(([id, { bestMillis }]) =>
      bestMillis === undefined ? [] : [[id, bestMillis] as const]
    )
  )

const isDraining = (
  { drainingPlaces, drainingReplicas }: PlacementState,
  voter: Reading["status"]["voters"][number]
): boolean =>
  drainingPlaces.has(placeOf(voter)) || [voter.id, voter.address].some((name) => drainingReplicas?.has(name) === true)
