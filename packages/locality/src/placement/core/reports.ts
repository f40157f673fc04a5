/**
 * What agents report to each other: their measurements, their attempted transfers, whether they are draining, and the
 * links that they lack.
 */
import { acceptClaim, ownRows } from "../../latency/core/latencyMatrix.ts"
import type { HeardReport, RowReport } from "../../latency/exchange/RowExchange.ts"
import { mapWith } from "./persistent.ts"
import type { PlacementState, PlacementStep } from "./placementState.ts"
import { recordAttempt } from "./transfer/transferGuards.ts"

/** For so long a link that is no longer probed is remembered, in ms. */
const keepMillis = 86_400_000

/** Tells the others what this agent knows. */
export const publish = (state: PlacementState): PlacementStep => [state, [{ _tag: "Publish", report: reportOf(state) }]]

const reportOf = ({ lacking = [], matrix: { own, rows }, ownAttempts, stance }: PlacementState): RowReport => {
  const places = [...own.keys()]
  return {
    rows: new Map(places.map((place) => [place, rows.get(place) ?? new Map()])),
    draining: new Set(stance === "draining" ? places : []),
    attempts: ownAttempts,
    wanted: lacking
  }
}

/**
 * Takes in the newest reports of the others: claims are laid over what this agent measured itself, and attempts count
 * as its own do, except under `nearestPeer`, which knows its own node alone.
 */
export const hear = (state: PlacementState, heard: ReadonlyArray<HeardReport>, nowMillis: number): PlacementState => {
  let matrix = ownRows(state.matrix, { nowMillis, keepMillis })
  for (const { rows } of heard) for (const [from, row] of rows) matrix = acceptClaim(matrix, from, row)
  return {
    ...state,
    heard,
    matrix,
    groups: state.limits.policy === "nearestPeer" ? state.groups : withAttempts(state.groups, heard, nowMillis),
    drainingPlaces: new Set(heard.flatMap(({ draining }) => [...draining]))
  }
}

/** Whether anybody has told something since. */
export const isNews = ({ heard: before }: PlacementState, heard: ReadonlyArray<HeardReport>): boolean =>
  heard.length !== before.length || heard.some((report, index) => report !== before[index])

const withAttempts = (
  groups: PlacementState["groups"],
  heard: ReadonlyArray<HeardReport>,
  nowMillis: number
): PlacementState["groups"] => {
  let after = groups
  for (const attempt of heard.flatMap(({ attempts }) => attempts)) {
    const known = after.get(attempt.group)
    if (known === undefined) continue
    const guards = recordAttempt(known.guards, attempt, nowMillis)
    // Leadership moves: another agent may have to decide now.
    // The list may be no longer than before, because a new attempt also drops those that are a day old.
    const isNew = guards.attempts.includes(attempt) && guards !== known.guards
    const evaluateAgainMillis = Math.min(known.evaluateAgainMillis, isNew ? nowMillis : Number.POSITIVE_INFINITY)
    if (guards !== known.guards) after = mapWith(after, attempt.group, { ...known, guards, evaluateAgainMillis })
  }
  return after
}
