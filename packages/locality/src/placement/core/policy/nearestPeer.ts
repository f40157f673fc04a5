/**
 * The policy `nearestPeer`: an isolated leader hands over to its nearest voter.
 *
 * The rule is simple and has known weaknesses: two mutual neighbours beyond the threshold hand over for ever, because
 * the cooldown belongs to a node, and the nearest voter need not be a good leader for the quorum.
 */
import { unguarded } from "../transfer/transferGuards.ts"
import type { GroupView, PolicyReason, Verdict } from "./LeaderPolicy.ts"
import { type Assessment, type MatrixPolicy, matrixPolicy, noChoice } from "./matrixPolicy.ts"
import type { QuorumReason } from "./QuorumVerdict.ts"

/**
 * Transfers to the nearest voter when even that one is farther than the threshold (strictly), all voters answered and
 * the cooldown is over.
 *
 * The gain is the round trip to the target: what a request forwarded from the target's site saves. Voters at the same
 * distance are taken in order of id, so that the verdict never depends on the order of the row.
 */
export const nearestPeer = (view: GroupView): Verdict => {
  if (view.leader !== view.self) return stay({ _tag: "notLeader", leader: view.leader })
  if (view.unreachable.length > 0) return stay({ _tag: "voterUnreachable", voters: view.unreachable })
  const nearest = nearestOf(view.rowMillis)
  if (nearest === undefined) return stay({ _tag: "singleVoter" })
  if (nearest.millis <= view.rttThresholdMillis) {
    return stay({
      _tag: "withinThreshold",
      nearest: nearest.id,
      nearestMillis: nearest.millis,
      thresholdMillis: view.rttThresholdMillis
    })
  }
  const wish = { target: nearest.id, gainMillis: nearest.millis }
  // Last, so that "cooldown" always means that a transfer is wanted; what is done does not depend on the order.
  return view.cooldownRemainingMillis > 0
    ? stay({ _tag: "cooldown", ...wish, remainingMillis: view.cooldownRemainingMillis })
    : { _tag: "Transfer", ...wish }
}

const nearestOf = (row: ReadonlyMap<string, number>): { id: string; millis: number } | undefined => {
  let nearest: { id: string; millis: number } | undefined
  for (const [id, millis] of row) {
    if (nearest === undefined || millis < nearest.millis || (millis === nearest.millis && id < nearest.id)) {
      nearest = { id, millis }
    }
  }
  return nearest
}

const stay = (reason: PolicyReason): Verdict => ({ _tag: "Stay", reason })

/** Why this policy leaves leadership where it is. */
type NearestReason = QuorumReason | PolicyReason

const isBarred = (ineligible: string | undefined): boolean => ineligible === "excluded" || ineligible === "lagging"

/** The rule over a view whose distances are those from the leader; the guards add the cooldown. */
const assess: Assessment<NearestReason> = (
  { distances, self, targeted, voters },
  { current },
  { rttThresholdMillis = 100 }
) => {
  const rowMillis = new Map<string, number>()
  const unreachable: Array<GroupView["unreachable"][number]> = []
  for (const [index, { detail = "does not answer", id }] of voters.entries()) {
    const distance = distances[current]?.[index]
    if (id === self) continue
    if (distance?.basis === "measured") rowMillis.set(id, distance.hiMillis)
    else unreachable.push({ id, detail })
  }
  const view = { self, leader: self, rowMillis, unreachable, cooldownRemainingMillis: 0, rttThresholdMillis }
  const verdict = nearestPeer(view)
  if (verdict._tag === "Stay") return { _tag: "None", reason: verdict.reason }
  for (const { id, ineligible } of voters) if (isBarred(ineligible)) rowMillis.delete(id)
  const { id: target = verdict.target, millis: gainMillis = verdict.gainMillis } = nearestOf(rowMillis) ?? {}
  return targeted
    ? { _tag: "Wish", target, gainMillis }
    : { _tag: "None", reason: { _tag: "noTarget", detail: noChoice } }
}

const judge = matrixPolicy(assess)

/** Of all guards the rule has only the cooldown, so it acts at once. */
export const onlyCooldown = {
  strictAllReachable: true,
  persistenceRounds: 1,
  persistenceMillis: 0,
  settleMillis: 0,
  attemptsPerDay: Number.POSITIVE_INFINITY
} as const

/** Decides about one group. The rule knows its own node alone: it heeds no drains, and tries a target that failed again. */
export const judgeNearest: MatrixPolicy<NearestReason> = (state, view, limits) =>
  judge({ ...state, backoff: unguarded.backoff }, { ...view, draining: false, agentRestMillis: 0 }, limits)
