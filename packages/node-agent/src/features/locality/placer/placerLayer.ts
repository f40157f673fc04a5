/** Runs `LeaderLocality` over the groups that this agent decides about. */
import { ConsensusGroups } from "@coterie/election"
import { nodeOfReplica } from "@coterie/election/rules"
import {
  EngineProbe,
  HeartbeatRowExchange,
  LeaderLocality,
  type LocalityAction,
  matrixLimits,
  type PlacementDecision,
  quorumLatency,
  type RttProbe,
  staticPreference,
  SwimRttProbe,
  TcpConnectProbe,
  unguarded
} from "@coterie/locality"
import { adjustableOptions } from "@coterie/locality/internal/core/adjustableOptions"
import { placeOf } from "@coterie/locality/internal/core/engineReading"
import { Membership, type PeerCalls } from "@coterie/membership"
import { Context, Duration, Effect, Layer, Stream, Struct } from "effect"

import { colocatedMember } from "../../../core/colocatedMember.ts"
import { hostOf } from "../../../core/hostOf.ts"
import { EngineHealth } from "../../../engines/EngineHealth.ts"
import { nodesOfReplica } from "../../../engines/groups/core/polledGroups.ts"
import { Health } from "../../../Health.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { onReload } from "../../../runtime/reload/Reloader.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { causeOf } from "../../groups/core/leaderChanges.ts"
import { Groups } from "../../groups/Groups.ts"
import type { LocalityConfig, LocalityParts } from "../config.ts"
import { spreadLeaders } from "../spread/spreadLeaders.ts"
import { localityStatus } from "../status.ts"
import { followDrainsAndPauses, followObstacles, transfersLeaders } from "./evacuation.ts"
import { placedGroups } from "./placedGroups.ts"
import { udpEcho } from "./udpEcho.ts"

/** Places leaders until the scope closes. */
export const placerLayer = (config: LocalityConfig, parts: LocalityParts, engine: ConsensusGroups["Service"]) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const groups = yield* Groups
      const { decisions } = yield* Overrides
      const { calls } = yield* PeerNetwork
      const { election } = yield* AgentElection
      const locality = yield* buildLocality(config, parts, engine)
      const obstacleOf = yield* followObstacles(locality)
      yield* groups.setPlacer({
        get evacuates() {
          return transfersLeaders(locality)
        },
        latest: locality.latest,
        obstacleOf,
        scores: (status) => locality.scores(status),
        nextMove: (group, leader) => leaderAfter(locality, group, leader)
      })
      yield* spreadLeaders({
        calls,
        config,
        decisions,
        election,
        history: groups.history,
        locality,
        poll: (yield* EngineHealth).poll()
      })
      yield* followDrainsAndPauses(locality, config)
      yield* recordTransfers(locality)
      yield* reportLocality(locality)
      yield* followReloads(locality, parts)
      return Context.make(LeaderLocality, locality)
    })
  )

const optionsOf = ({ locality }: LocalityConfig, { localityOptions }: LocalityParts) => ({
  ...Struct.omit(locality, ["enabled", "maxDetour", "probe", "probeKey", "probeKey_file"]),
  ...localityOptions
})

const followReloads = Effect.fnUntraced(function* (locality: LeaderLocality["Service"], parts: LocalityParts) {
  const health = yield* Health
  yield* onReload((next: LocalityConfig, changed) =>
    Effect.succeed(
      changed.some((key) => key.startsWith("locality."))
        ? Effect.andThen(locality.reconfigure(Struct.pick(optionsOf(next, parts), adjustableOptions)), () =>
            watchPasses(health, locality)
          )
        : Effect.void
    )
  )
})

const buildLocality = Effect.fnUntraced(function* (
  config: LocalityConfig,
  parts: LocalityParts,
  engine: ConsensusGroups["Service"]
) {
  const probes = {
    engine: EngineProbe.layer,
    tcp: TcpConnectProbe.layer(),
    udp: udpEcho(config),
    swim: swimRtt
  }
  const { groups, inputs, passedOver } = yield* placedGroups(engine, config.drain.deadline)
  const layer = LeaderLocality.layer(optionsOf(config, parts), {
    ...inputs,
    draining: yield* drainedPlaces(passedOver),
    // The host alone would not do: behind a proxy, all replicas have the same one.
    machineOf: ({ address, id }) => `${nodeOfReplica(id, new Set()) ?? id} ${hostOf(address)}`
  }).pipe(
    Layer.provide([parts.rttProbe ?? probes[config.locality.probe], HeartbeatRowExchange.layer]),
    Layer.provide(Layer.succeed(ConsensusGroups, groups))
  )
  return Context.get(yield* Layer.build(layer), LeaderLocality)
})

/**
 * The places that operators have drained. No agent gives leadership to an engine node there, even if that node has no
 * agent that could announce the drain. The replicas that are `passedOver` count as drained.
 */
const drainedPlaces = Effect.fnUntraced(function* (passedOver: Effect.Effect<ReadonlyArray<string>>) {
  const overrides = yield* Overrides
  const membership = yield* Membership
  const health = yield* EngineHealth
  return Effect.gen(function* () {
    const drained = [...(yield* overrides.current).drained, ...(yield* passedOver)]
    if (drained.length === 0) return new Set<string>()
    const nodesOf = nodesOfReplica(yield* membership.members)
    const replicas = (yield* health.poll({ maxAge: "any" })).groups.flatMap(({ copies }) => copies)
    return new Set(
      replicas
        .filter((replica) => nodesOf(replica).some((node) => drained.includes(node)))
        .map(({ address, member }) => placeOf({ id: member, address }))
    )
  })
})

/** Measures round trips with calls between the agents, over SWIM. */
const swimRtt: Layer.Layer<RttProbe, never, Membership | PeerCalls> = Layer.unwrap(
  Effect.map(Membership, ({ members }) =>
    SwimRttProbe.layer({
      memberOf: (target) => Effect.map(members, (all) => colocatedMember(all)(target)?.id)
    })
  )
)

/** Writes this agent's transfers into the events and the history. */
const recordTransfers = Effect.fnUntraced(function* (locality: LeaderLocality["Service"]) {
  const events = yield* EventLog
  const { handovers, history } = yield* Groups
  const record = Effect.fnUntraced(function* (decision: PlacementDecision) {
    const { action, group, leader: from } = decision
    if (action._tag !== "Transfer") return
    const event = { _tag: "locality", decision }
    yield* events.record(event)
    const next = newLeader(action)
    if (next === undefined) return
    const cause = causeOf({ group, ...next }, yield* handovers.own)
    yield* history.record([{ group, ...(from === undefined ? {} : { from }), ...next, ...(cause && { cause }) }])
  })
  yield* Stream.runForEach(locality.decisions, record).pipe(Effect.forkScoped({ startImmediately: true }))
})

const newLeader = ({ outcome, target }: Extract<LocalityAction, { readonly _tag: "Transfer" }>) => {
  if (outcome._tag !== "moved" && outcome._tag !== "movedElsewhere") return undefined
  const { term } = outcome
  return {
    to: outcome._tag === "moved" ? target : outcome.leader,
    ...(term === undefined ? {} : { term })
  }
}

const reportLocality = Effect.fnUntraced(function* (locality: LeaderLocality["Service"]) {
  yield* (yield* Status).show(
    localityStatus,
    Effect.map(locality.recent, ({ length }) => {
      const { interval, mode, policy } = locality.options
      return { mode, policy, intervalMs: Duration.toMillis(interval), decisions: length }
    })
  )
  yield* watchPasses(yield* Health, locality)
})

const watchPasses = (health: Health["Service"], { options }: LeaderLocality["Service"]) =>
  health.watchLoop({
    name: "locality",
    interval: options.interval,
    // The list, the status and the three checks before a transfer may each take the whole timeout.
    stepTimeout: Duration.sum(Duration.times(options.evaluationTimeout, 5), options.transferTimeout),
    // Each decision counts as a step, because one round may cover many groups.
    counters: ["locality_loop_iterations_total", "locality_decisions_total"]
  })

/** Nothing but the place itself is judged; the waits come on top. */
const withoutWaits = { persistenceRounds: 1, persistenceMillis: 0, settleMillis: 0, cooldownMillis: 0 } as const

/** `nearestPeer` knows too little about the next leader. */
const policies = { quorumLatency, staticPreference, nearestPeer: undefined } as const

/**
 * Who takes over from `leader` and after how many ms, at the earliest; undefined when it may stay, or when that is not
 * known here.
 */
const leaderAfter = Effect.fnUntraced(function* (
  { options, views }: LeaderLocality["Service"],
  group: string,
  leader: string
) {
  const decide = policies[options.policy]
  const view = (yield* views).get(group)
  if (options.mode !== "act" || decide === undefined || view === undefined) return undefined
  const then = { ...view, self: leader, leader, assigned: undefined, agentRestMillis: 0 }
  const [, verdict] = decide(unguarded, then, { ...matrixLimits(options), ...withoutWaits })
  return verdict._tag === "Transfer"
    ? {
        leader: verdict.target,
        inMs: Duration.toMillis(Duration.max(options.settle, options.persistence))
      }
    : undefined
})
