/** Which links are probed when, and how the measurements are recorded. */
import { recordEngineRtt, recordRound } from "../../../latency/core/latencyMatrix.ts"
import { noRounds } from "../../../latency/core/linkRounds.ts"
import {
  isDue,
  isStarting,
  isUrgent,
  isYoung,
  jittered,
  restlessMillis,
  urgentPauseMillis
} from "../../../latency/core/probeSchedule.ts"
import { type Link, openLinks, type WantedLink } from "../../../latency/core/wantedLinks.ts"
import type { StayReason } from "../../PlacementDecision.ts"
import { placeOf, type Reading } from "../engineReading.ts"
import { freshnessAt, measuringPlace } from "../groupView.ts"
import {
  groupOf,
  type PlacementEffect,
  type PlacementEvent,
  type PlacementState,
  type PlacementStep
} from "../placementState.ts"
import { publish } from "../reports.ts"
import { close, engineRttsKey, linkKey, type Question } from "./pendingRequests.ts"

type Happened<Tag extends PlacementEvent["_tag"]> = Extract<PlacementEvent, { readonly _tag: Tag }>

/** The links from this node to the other voters, and how to probe them. */
const linksFromHere = (
  state: PlacementState,
  { status }: Reading
): ReadonlyArray<Extract<PlacementEffect, { readonly _tag: "Probe" }>> => {
  const from = measuringPlace(state, status)
  if (from === undefined) return []
  const { group, self, voters } = status
  return voters
    .filter(({ id }) => id !== self)
    .map((peer) => ({
      _tag: "Probe",
      link: { from, to: placeOf(peer) },
      target: { group, id: peer.id, address: peer.address }
    }))
}

const roundsOf = ({ matrix }: PlacementState, { from, to }: Link) => matrix.own.get(from)?.get(to) ?? noRounds

/** What an evaluation of the group must measure: every link but the steady ones. */
export const linkQuestions = (
  state: PlacementState,
  reading: Reading,
  { nowMillis, random }: { readonly nowMillis: number; readonly random: number }
): ReadonlyArray<Question> =>
  linksFromHere(state, reading)
    .filter(({ link }) =>
      isDue(roundsOf(state, link), { nowMillis, intervalMillis: state.limits.intervalMillis }, random)
    )
    .map((effect) => ({ key: linkKey(effect.link), effect }))

/**
 * Links probed at a time between passes: enough for one group of nine. With dozens of groups, more would cause the
 * noise that keeps links restless.
 */
const urgentLinksMax = 8

/** Between passes: more rounds on links that have few, and on those that this agent or another lacks to decide. */
export const probeUrgentLinks = (state: PlacementState, { nowMillis, random }: Happened<"Woke">): PlacementStep => {
  const readings = [...state.groups.values()].flatMap(({ reading }) => reading ?? [])
  const lacking = [...state.groups.values()].flatMap((group) => group.lacking)
  const asked = [...lacking, ...state.heard.flatMap((report) => report.wanted)]
  const wanted = openLinks(asked, state.matrix, freshnessAt(state.limits, nowMillis))
  const links = new Map(
    readings.flatMap((reading) => linksFromHere(state, reading)).map((probe) => [linkKey(probe.link), probe])
  )
  const { minRounds } = state.limits
  const at = { nowMillis, minRounds, isStarting: isStarting(state, nowMillis) }
  const urgent = [...links].filter(
    ([key, { link }]) => !state.open.has(key) && isUrgent(roundsOf(state, link), { ...at, isWanted: wanted.has(link) })
  )
  const need = (link: Link) => Number(wanted.has(link) || isYoung(roundsOf(state, link), minRounds))
  const probedAt = (link: Link) => roundsOf(state, link).all.at(-1)?.atMillis ?? 0
  const probes =
    urgent.length <= urgentLinksMax
      ? urgent
      : urgent
          .toSorted(
            ([, { link: one }], [, { link: other }]) => need(other) - need(one) || probedAt(one) - probedAt(other)
          )
          .slice(0, urgentLinksMax)
  const probed = { ...state, open: new Set([...state.open, ...probes.map(([key]) => key)]) }
  return [considerProbes(probed, nowMillis, random), probes.map(([, probe]) => probe)]
}

/** Sets when links are considered next: soon while some of them do not count yet. */
export const considerProbes = (state: PlacementState, nowMillis: number, random: number): PlacementState => {
  if (state.limits.policy === "nearestPeer") return state
  const isRestless = [...state.groups.values()].some(
    ({ decided, lacking, reading }) =>
      (lacking.length > 0 && nowMillis - (decided?.sinceMillis ?? nowMillis) < firstMeasurementsMillis) ||
      (reading !== undefined &&
        linksFromHere(state, reading).some(({ link }) => isYoung(roundsOf(state, link), state.limits.minRounds)))
  )
  const pauseMillis = isRestless ? restlessMillis : urgentPauseMillis
  return { ...state, probeAgainMillis: nowMillis + jittered(pauseMillis, random) }
}

/** Enters a round that this node made; between passes the other agents are told at once. */
export const probed = (state: PlacementState, { link, round }: Happened<"Probed">): PlacementStep => {
  const entered = close({ ...state, matrix: recordRound(state.matrix, link, round) }, linkKey(link))
  return entered.pass === undefined && entered.open.size === 0 ? publish(entered) : [entered, []]
}

/** Enters what the engine measured itself, as far as it can be true. */
export const engineMeasured = (
  state: PlacementState,
  { group, nowMillis, rtts }: Happened<"EngineMeasured">
): PlacementState => {
  const { reading } = groupOf(state, group)
  if (reading === undefined) return state
  const { nonVoters, voters } = reading.status
  const places = new Map([...voters, ...nonVoters].map((replica) => [replica.id, placeOf(replica)]))
  let { matrix } = state
  for (const { millis, ...ends } of rtts) {
    const from = places.get(ends.from)
    const to = places.get(ends.to)
    if (from === undefined || to === undefined || !(millis >= 0 && millis < millisMax)) continue
    matrix = recordEngineRtt(matrix, { from, to }, { atMillis: nowMillis, millis })
  }
  return close({ ...state, matrix }, engineRttsKey(reading))
}

const millisMax = 600_000

/** How long first measurements may take: three rounds, and the way of the news between the agents. */
const firstMeasurementsMillis = 30_000

/**
 * The links that a decision lacked, to be asked for, and the reason with what is known about them: where no agent has
 * told of either end, and for how long measurements are still expected.
 */
export const nameLacking = (
  { groups, matrix: { own, rows } }: PlacementState,
  group: string,
  reason: StayReason,
  { nowMillis, sinceMillis }: { readonly nowMillis: number; readonly sinceMillis: number }
): readonly [ReadonlyArray<WantedLink>, StayReason] => {
  if (!("links" in reason)) return [[], reason]
  const voters = groups.get(group)?.reading?.status.voters ?? []
  const places = new Map(voters.map((voter) => [voter.id, placeOf(voter)]))
  const lacking = reason.links.map(({ from, to }) => ({
    from: places.get(from) ?? from,
    to: places.get(to) ?? to,
    askedAtMillis: nowMillis
  }))
  const hasAgent = ({ from, to }: Link) => [from, to].some((place) => own.has(place) || rows.has(place))
  const links = reason.links.map((link, index) => {
    const { from, to } = lacking[index] ?? link
    return hasAgent({ from, to }) ? link : { ...link, noAgent: true as const }
  })
  const remainingMillis = sinceMillis + firstMeasurementsMillis - nowMillis
  return [lacking, { ...reason, links, ...(remainingMillis > 0 ? { remainingMillis } : {}) }]
}
