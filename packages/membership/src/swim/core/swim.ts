/**
 * SWIM with Lifeguard: membership and liveness by random probes, indirect probes, refutable suspicion, and gossip.
 *
 * A step takes one event and the time, and returns effects. The state is changed in place; see `swimState.ts`. The
 * shell delivers packets and stream responses as events, sends `Tick` at `nextDeadlineMillis`, and performs the
 * effects. It makes no decisions.
 *
 * Each mechanism has a directory, which also declares its part of the state:
 *
 * - `table`: the members as this node sees them, and the order of facts about a member.
 * - `probing`: direct and indirect pings, which start a suspicion when they fail.
 * - `suspicion`: how long a suspected member has to refute, and the verdict after that.
 * - `merging`: how a fact about another member changes the table.
 * - `dissemination`: the gossip that spreads facts and user events.
 * - `sync`: push/pull over a stream, which repairs what gossip has missed and heals partitions.
 * - `health`: whether this node itself is slow, cut off or stalled.
 * - `identity`: this node's announcements and refutations, and conflicts over its name.
 * - `joining`: entering and leaving the cluster.
 * - `wire`: the encoding, which only the shell calls.
 */
import { onGossipDue } from "./dissemination/gossip.ts"
import { broadcast } from "./dissemination/userEvents.ts"
import { compensateStall, onStall } from "./health/stall.ts"
import { onGenerationDue, update } from "./identity/announce.ts"
import { onChecked } from "./identity/identity.ts"
import { join } from "./joining/admission.ts"
import { forceLeave, leave, onLeaveDue } from "./joining/leave.ts"
import { failureOf } from "./joining/seedFailure.ts"
import { onProbeDue, onSendFailed, onStreamAnswer } from "./probing/probe.ts"
import { onRelaysDue } from "./probing/relay.ts"
import { onReceived } from "./receive.ts"
import { onVerdictsDue } from "./suspicion/verdicts.ts"
import type { Due, SwimEffect, SwimEvent, SwimState, Step } from "./swimState.ts"
import { onExchangesDue, onSyncDue, onSyncEntries, onSyncFailed, onSyncRequested } from "./sync/antiEntropy.ts"
import { onHealDue, onSeedsDue } from "./sync/partitionHeal.ts"
import { sweep } from "./table/tombstones.ts"

/** Applies one event, and returns what to do in order. `nowMillis` is monotonic, `random` uniform in [0, 1). */
export const step = (
  state: SwimState,
  event: SwimEvent,
  nowMillis: number,
  random: () => number
): ReadonlyArray<SwimEffect> => {
  const current: Step = { state, nowMillis, random, effects: [] }
  noteLateness(current)
  react(current, event)
  return current.effects
}

/** When the node next wants a `Tick`, in monotonic ms; at once while it waits for the packets of a `DrainInbox`. */
export const nextDeadlineMillis = ({ due, health: { stall } }: SwimState): number =>
  stall === undefined
    ? Math.min(
        due.probe,
        due.relays,
        due.check,
        due.verdicts,
        due.generation,
        due.gossip,
        due.sync,
        due.exchanges,
        due.heal,
        due.seeds,
        due.leave,
        due.sweep
      )
    : stall.noticedAtMillis

const react = (current: Step, event: SwimEvent): void => {
  switch (event._tag) {
    case "Tick":
      return tick(current)
    case "Received":
      return onReceived(current, event)
    case "SendFailed":
      return onSendFailed(current, event.address)
    case "StreamPinged":
      return onStreamPinged(current, event)
    case "SyncRequested":
      return onSyncRequested(current, event.exchange, event.request)
    case "SyncEntries":
      return onSyncEntries(current, event)
    case "SyncFailed":
      return onSyncFailed(current, event.exchange, failureOf(event))
    case "Stalled":
      return onStall(current, event.millis)
    case "Join":
    case "Leave":
    case "UpdateSelf":
    case "ForceLeave":
    case "Broadcast":
      return command(current, event)
  }
}

const onStreamPinged = (current: Step, { answer, seq }: Extract<SwimEvent, { _tag: "StreamPinged" }>): void =>
  seq === current.state.identity.check?.seq
    ? onChecked(current, answer === "ack")
    : onStreamAnswer(current, seq, answer)

type Command = Extract<SwimEvent, { _tag: "Join" | "Leave" | "UpdateSelf" | "ForceLeave" | "Broadcast" }>

const command = (current: Step, event: Command): void => {
  switch (event._tag) {
    case "Join":
      return join(current, event.seeds)
    case "Leave":
      return leave(current)
    case "UpdateSelf":
      return update(current, event.change)
    case "ForceLeave":
      return forceLeave(current, event.id)
    case "Broadcast":
      return broadcast(current, event.name, event.payload)
  }
}

/** What each loop does when it is due; each sets its own next time from now, so nothing missed is made up for. */
const loops: ReadonlyArray<readonly [keyof Due, (current: Step) => void]> = [
  ["relays", onRelaysDue],
  ["check", (current) => onChecked(current, false)],
  ["exchanges", onExchangesDue],
  ["probe", onProbeDue],
  ["verdicts", onVerdictsDue],
  ["generation", onGenerationDue],
  ["leave", onLeaveDue],
  ["gossip", onGossipDue],
  ["sync", onSyncDue],
  ["heal", onHealDue],
  ["seeds", onSeedsDue],
  ["sweep", sweep]
]

/**
 * A deadline that is long past, whoever notices, means that this process stood still; so does a packet that comes
 * before the timer.
 */
const noteLateness = (current: Step): void => {
  if (current.state.health.stall === undefined) onStall(current, current.nowMillis - nextDeadlineMillis(current.state))
}

/** The tick that notices a stall judges nothing; the one after the waiting packets extends the deadlines. */
const tick = (current: Step): void => {
  const { effects, nowMillis, state } = current
  if (effects.length > 0) return
  compensateStall(current)
  if (state.phase === "left" || state.phase === "superseded") {
    for (const [name] of loops) state.due[name] = Infinity
  }
  for (const [name, run] of loops) {
    if (state.due[name] <= nowMillis) run(current)
  }
}
