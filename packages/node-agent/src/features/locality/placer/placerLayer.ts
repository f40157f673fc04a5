/** Runs `LeaderLocality` over the groups that this agent decides about. */
import { ConsensusGroups } from "@coterie/election"
import { nodeOfReplica } from "@coterie/election/rules"
import { EngineProbe, HeartbeatRowExchange, LeaderLocality, TcpConnectProbe } from "@coterie/locality"
import { Context, Duration, Effect, Layer, Stream, Struct } from "effect"

import { hostOf } from "../../../core/hostOf.ts"
import { Health } from "../../../Health.ts"
import { PeerNetwork } from "../../../runtime/cluster/PeerNetwork.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { onReload } from "../../../runtime/reload/Reloader.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { Groups } from "../../groups/Groups.ts"
import type { LocalityConfig, LocalityParts } from "../config.ts"
import { spreadLeaders } from "../spread/spreadLeaders.ts"
import { localityStatus } from "../status.ts"
import { avoidRestarts } from "./avoidRestarts.ts"
import { makeDataReading } from "./dataReading.ts"
import { drainedPlaces } from "./drainedPlaces.ts"
import { followDrainsAndPauses, transfersLeaders } from "./evacuation.ts"
import { groupsDecidedHere } from "./groupsDecidedHere.ts"
import { leaderAfter } from "./leaderAfter.ts"
import { rememberTransfer } from "./rememberTransfer.ts"
import { swimRtt } from "./swimRtt.ts"
import { makeTransferCause } from "./transferCause.ts"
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
      const denials = yield* followDenials(locality)
      yield* groups.setPlacer({
        get evacuates() {
          return transfersLeaders(locality)
        },
        latest: locality.latest,
        denialOf: (group) => denials.get(group),
        scores: (status) => locality.scores?.(status) ?? Effect.undefined,
        nextMove: (group, leader) => leaderAfter(locality, group, leader)
      })
      yield* spreadLeaders({ calls, config, decisions, election, locality, store: groups.observer })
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
        ? Effect.andThen(locality.reconfigure?.(optionsOf(next, parts)) ?? Effect.void, () =>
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
  const checked = yield* avoidRestarts(engine)
  const cause = yield* makeTransferCause
  const decidedHere = groupsDecidedHere(checked.engine, {
    store: (yield* Groups).observer,
    cause,
    self: config.node.id
  })
  const layer = LeaderLocality.layer(optionsOf(config, parts), {
    ...(yield* drainedPlaces(checked.passedOver)),
    dataReading: yield* makeDataReading(config.drain.deadline),
    checkTransfer: (group, to) => cause({ group, to }),
    // The host alone would not do: behind a proxy, all replicas have the same one.
    machineOf: ({ address, id }) => `${nodeOfReplica(id, new Set()) ?? id} ${hostOf(address)}`
  }).pipe(
    Layer.provide([parts.rttProbe ?? probes[config.locality.probe], HeartbeatRowExchange.layer]),
    Layer.provide(Layer.succeed(ConsensusGroups, decidedHere))
  )
  return Context.get(yield* Layer.build(layer), LeaderLocality)
})

/**
 * The groups whose last transfer the engine did not permit. The newest decision does not tell, because it only waits
 * for the next attempt.
 */
const followDenials = Effect.fnUntraced(function* (locality: LeaderLocality["Service"]) {
  const denials = new Map<string, string>()
  yield* Stream.runForEach(locality.decisions, ({ action, group }) =>
    Effect.sync(() => {
      if (action._tag !== "Transfer") return
      const { outcome } = action
      if (outcome._tag === "failed" && outcome.kind === "Unauthorized") denials.set(group, outcome.detail)
      else denials.delete(group)
    })
  ).pipe(Effect.forkScoped({ startImmediately: true }))
  return denials
})

/** Writes this agent's transfers into the events and the history. */
const recordTransfers = Effect.fnUntraced(function* (locality: LeaderLocality["Service"]) {
  const events = yield* EventLog
  const groups = yield* Groups
  yield* Stream.runForEach(locality.decisions, (decision) => {
    const event = { _tag: "locality", decision }
    return decision.action._tag === "Transfer"
      ? Effect.andThen(events.record(event), rememberTransfer(groups, decision))
      : Effect.void
  }).pipe(Effect.forkScoped({ startImmediately: true }))
})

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
