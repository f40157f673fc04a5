/** How a node withdraws: first it is no longer ready, while everything still works; then it may stop. */
import type { Election } from "@coterie/election"
import { Duration, Effect, Latch, Schedule } from "effect"

import { AgentBlocks } from "../AgentBlocks.ts"
import { hasVote } from "../config/voters.ts"
import { type Evacuation, finishEvacuation } from "../features/locality/evacuation.ts"
import { type DrainActions, Health } from "../Health.ts"
import { drainingLabel, isDraining, setLabel } from "./cluster/memberLabels.ts"

/**
 * What a drain does besides turning readiness to 503: the other members are told, and the engine's leadership is handed over. The agents' own is
 * given up by `withholdLeadership`.
 */
export const drainActions = (neighbours: Neighbours, evacuation: Evacuation): DrainActions => ({
  begin: Effect.gen(function* () {
    yield* Effect.logInfo("drain began", { event: "drain.began" })
    yield* tellOthers(neighbours, true)
    yield* evacuation.drain(true)
  }),
  cancel: Effect.gen(function* () {
    yield* tellOthers(neighbours, false)
    yield* evacuation.drain(false)
    yield* Effect.logInfo("drain cancelled", { event: "drain.cancelled" })
  })
})

type Neighbours = Pick<AgentBlocks["Service"], "config" | "membership">

/** So that nobody hands leadership to a node that withdraws. */
const tellOthers = ({ membership }: Neighbours, isDraining: boolean) =>
  setLabel(membership, drainingLabel, isDraining ? "yes" : undefined)

/** Nobody is left to lead when all others withdraw too: then a resignation would only be followed by the next. */
const giveUpLeadership = Effect.fnUntraced(function* (
  election: Election["Service"],
  { config, membership }: Neighbours
) {
  const others = (yield* membership.members).filter(({ id }) => id !== election.self)
  const mayFollow = others.some(
    (member) => member.state === "alive" && hasVote(config, member.id) && !isDraining(member)
  )
  if (mayFollow && (yield* election.isLeader)) yield* Effect.ignore(election.resign)
})

/** Rounds of heartbeats in which members that drain at the same time hear of each other. */
const noticeRounds = 2

/**
 * Gives leadership up while this node drains, and stands aside until it serves again. Waits first until it is known who else drains, as leadership
 * would only be passed around among nodes that all stop. Looks again for as long as the drain lasts: a strategy may know no standing aside, and a
 * node that nobody could follow may be followed later. Runs until interrupted.
 */
export const withholdLeadership = Effect.fnUntraced(function* (
  election: Election["Service"],
  neighbours: Neighbours
) {
  const health = yield* Health
  const { interval } = neighbours.config.membership
  const notice = Duration.times(interval, noticeRounds)
  let isAside = false
  const standAside = Effect.fnUntraced(function* (aside: boolean) {
    if (aside === isAside) return
    isAside = aside
    if (election.standAside !== undefined) yield* election.standAside(aside)
  })
  const look = Effect.gen(function* () {
    const state = yield* health.drainState
    if (state._tag === "Serving") return yield* standAside(false)
    if (Duration.isLessThan(state.elapsed, notice)) return
    yield* giveUpLeadership(election, neighbours)
    // A leader that nobody may follow goes on like any other.
    if (!(yield* election.isLeader)) yield* standAside(true)
  })
  const began = Latch.makeUnsafe()
  yield* health.onDrain?.({ begin: Effect.asVoid(began.open), cancel: Effect.void }) ?? Effect.void
  const sleepWhileServing = Effect.gen(function* () {
    yield* began.close
    const isServing = (yield* health.drainState)._tag === "Serving"
    if (isServing && !isAside && health.onDrain !== undefined) yield* began.await
  })
  yield* Effect.repeat(Effect.andThen(look, sleepWhileServing), Schedule.spaced(interval))
})

/** Kept of `drain.deadline` for the stop itself. */
const stopTime = Duration.seconds(5)

/**
 * Drains an agent, so that it may stop: readiness turns 503, the other members are told, and leadership is handed over, the engine's and the
 * agents'. Returns when load balancers had `drain.readinessDelay` to look away; a drain that began earlier counts.
 */
export const drain = Effect.gen(function* () {
  const health = yield* Health
  const { config, locality } = yield* AgentBlocks
  yield* health.drain
  const state = yield* health.drainState
  const elapsed = state._tag === "Serving" ? Duration.zero : state.elapsed
  const { deadline, readinessDelay } = config.drain
  yield* Effect.sleep(Duration.subtract(readinessDelay, elapsed))
  if (locality !== undefined) {
    yield* finishEvacuation(locality, Duration.subtract(deadline, Duration.sum(readinessDelay, stopTime)))
  }
  yield* Effect.logInfo("drain done", { event: "drain.done" })
})
