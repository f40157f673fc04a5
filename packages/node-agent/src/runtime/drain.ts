/** How a node withdraws: first it is no longer ready, while everything still works; then it may stop. */
import type { Election } from "@coterie/election"
import type { Membership } from "@coterie/membership"
import { isLoopback } from "@coterie/membership/internal/hostPort"
import { Duration, Effect, Latch, Schedule } from "effect"

import { hasVote } from "../config/voters.ts"
import { type DrainActions, Health } from "../Health.ts"
import type { KeptAgents } from "../peers/agents/keepList.ts"
import { drainingLabel, isDraining, setLabel } from "../peers/memberLabels.ts"

/** Announces a drain by a label, so that no member transfers leadership to this node. */
export const announceDrain = (membership: Membership["Service"]): DrainActions => ({
  begin: Effect.andThen(
    Effect.logInfo("drain began", { event: "drain.began" }),
    setLabel(membership, drainingLabel, "yes")
  ),
  cancel: Effect.andThen(
    setLabel(membership, drainingLabel, undefined),
    Effect.logInfo("drain cancelled", { event: "drain.cancelled" })
  )
})

interface Neighbours {
  readonly agents: Pick<KeptAgents, "config">
  readonly membership: Membership["Service"]
}

/** Does not resign if all other nodes are draining too: each successor would only resign in turn. */
const giveUpLeadership = Effect.fnUntraced(function* (
  election: Election["Service"],
  { agents, membership }: Neighbours
) {
  const others = (yield* membership.members).filter(({ id }) => id !== election.self)
  const mayFollow = others.some(
    (member) => member.state === "alive" && hasVote(agents.config(), member.id) && !isDraining(member)
  )
  if (mayFollow && (yield* election.isLeader)) yield* Effect.ignore(election.resign)
})

/** Rounds of heartbeats in which members that drain at the same time hear of each other. */
const noticeRounds = 2

/**
 * Gives leadership up while this node drains, and stands aside until it serves again. Waits first until it is known who
 * else drains, as leadership would only be passed around among nodes that all stop. Polls for as long as the drain
 * lasts, because a strategy may not support standing aside, and a successor may appear only later. Runs until
 * interrupted.
 */
export const withholdLeadership = Effect.fnUntraced(function* (election: Election["Service"], neighbours: Neighbours) {
  const health = yield* Health
  const { interval } = neighbours.agents.config().membership
  const notice = Duration.times(interval, noticeRounds)
  let isAside = false
  const standAside = Effect.fnUntraced(function* (aside: boolean) {
    if (aside === isAside) return
    isAside = aside
    if (election.standAside !== undefined) yield* election.standAside(aside)
  })
  const poll = Effect.gen(function* () {
    const state = yield* health.drainState
    if (state._tag === "Serving") return yield* standAside(false)
    if (Duration.isLessThan(state.elapsed, notice)) return
    yield* giveUpLeadership(election, neighbours)
    // A leader without a possible successor keeps leading.
    if (!(yield* election.isLeader)) yield* standAside(true)
  })
  const began = Latch.makeUnsafe()
  yield* health.onDrain({ begin: Effect.asVoid(began.open), cancel: Effect.void })
  const sleepWhileServing = Effect.gen(function* () {
    yield* began.close
    const isServing = (yield* health.drainState)._tag === "Serving"
    if (isServing && !isAside) yield* began.await
  })
  yield* Effect.repeat(Effect.andThen(poll, sleepWhileServing), Schedule.spaced(interval))
})

/** Whether this agent is the whole cluster, and no other machine can reach it. No load balancer needs time then. */
export const isLoneOnLoopback = Effect.fnUntraced(function* ({ agents, membership }: Neighbours) {
  const config = agents.config()
  const listeners = [config.api.ops, config.api.probes ?? config.api.ops, config.peer.listen]
  const known = [...config.membership.peers, ...(yield* membership.members)]
  return listeners.every(({ host }) => isLoopback(host)) && known.every(({ id }) => id === config.node.id)
})

/**
 * Drains an agent so that it may stop: readiness answers 503, the other members are informed, and the engine's and the
 * agents' leadership are transferred. Returns `drain.readinessDelay` after the drain began, so that load balancers have
 * noticed.
 */
export const drain = Effect.gen(function* () {
  const health = yield* Health
  yield* health.drain
  yield* health.finishDrain
  yield* Effect.logInfo("drain done", { event: "drain.done" })
})
