/** Describes a placement decision. */
import type { HandOverOutcome, LocalityAction, StayReason } from "@coterie/locality"
import { Match } from "effect"

import { proseMillis, shortDuration } from "../../../core/shortDuration.ts"

/** The action in part of a sentence, such as "stay: there is no other voter". */
export const describeAction = (action: LocalityAction): string =>
  action._tag === "Transfer"
    ? `${action.untargeted === true ? "step-down in favour of" : "transfer to"} ${action.target}${saving(action.gainMillis)}: ${describeOutcome(action.outcome)} after ${shortDuration(action.tookMillis)}`
    : `stay: ${describeReason(action.reason)}`

const describeOutcome = Match.typeTags<HandOverOutcome, string>()({
  moved: () => "it leads",
  movedElsewhere: ({ leader }) => `${leader} leads instead`,
  unchanged: () => "the old leader kept it",
  unknown: () => "no new leader was seen",
  failed: ({ detail }) => `failed, ${detail},`
})

const describeReason = Match.typeTags<StayReason, string>()({
  notLeader: ({ leader }) => (leader === undefined ? "no leader" : `${leader} leads, its agent decides`),
  electing: () => "the group has no leader, or its leader is changing",
  settling: ({ remainingMillis }) =>
    `leadership just changed${remainingMillis === undefined ? "" : `, settling for ${shortDuration(remainingMillis)}`}`,
  singleVoter: () => "there is no other voter",
  voterUnreachable: ({ voters }) => `no answer from ${voters.map(({ id }) => id).join(", ")}`,
  withinThreshold: ({ nearest, nearestMillis, thresholdMillis }) =>
    `nearest voter ${nearest} at ${proseMillis(nearestMillis)}, limit ${proseMillis(thresholdMillis)}`,
  cooldown: ({ remainingMillis, target }) =>
    `would move to ${target}, cooling down for ${shortDuration(remainingMillis)}`,
  paused: () => "the agent is paused",
  noSpare: ({ alive, needed }) => `no voter to spare: ${alive} are reachable; a move needs ${needed}`,
  noTarget: ({ detail }) => detail,
  insufficientData: ({ links, remainingMillis }) =>
    remainingMillis === undefined
      ? `not measured: ${describeLinks(links)}`
      : // Agents may not have found each other yet: who is missing is known only at the end.
        `waiting for first measurements: ${links.map(({ from, to }) => `${from}-${to}`).join(", ")}, up to ${shortDuration(remainingMillis)}`,
  staleData: ({ links }) => `measurements are too old: ${describeLinks(links)}`,
  gainTooSmall: ({ best, gainMillis, neededMillis }) =>
    gainMillis > 0
      ? `${best} would save ${proseMillis(gainMillis)}; a move needs at least ${proseMillis(neededMillis)}`
      : "no other voter is better",
  preferred: ({ assigned }) =>
    assigned === true ? "the leader is assigned to this node" : "the preferred voter leads",
  notPersistent: ({ remainingMillis, target }) =>
    `would move to ${target} if it stays better for another ${shortDuration(remainingMillis)}`,
  frozen: ({ cause, remainingMillis, target }) =>
    `would move to ${target}, ${cause === "budget" ? "moved too often" : "the last move cost too much"}, frozen for ${shortDuration(remainingMillis)}`,
  draining: ({ remainingMillis }) => `draining, next attempt in ${shortDuration(remainingMillis)}`,
  advised: ({ gainMillis, target }) => `would move to ${target}${saving(gainMillis)} (mode is advise)`,
  engineError: ({ detail, operation }) => `${operation} failed, ${detail}`
})

/** A transfer for a drain or a pin saves no time. */
const saving = (gainMillis: number): string => (gainMillis > 0 ? `, saving ${proseMillis(gainMillis)}` : "")

const describeLinks = (
  links: ReadonlyArray<{ readonly from: string; readonly to: string; readonly noAgent?: true | undefined }>
): string => links.map(({ from, noAgent, to }) => `${from}-${to}${noAgent ? " (no agent)" : ""}`).join(", ")
