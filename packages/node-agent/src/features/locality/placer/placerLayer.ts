/** Runs `LeaderLocality` over the groups that this agent decides about. */
import { ConsensusGroups } from "@coterie/election"
import { EngineProbe, HeartbeatRowExchange, LeaderLocality, TcpConnectProbe } from "@coterie/locality"
import { Context, Duration, Effect, Layer, Stream } from "effect"

import { Health } from "../../../Health.ts"
import { PeerNetwork } from "../../../runtime/cluster/PeerNetwork.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { Groups } from "../../groups/Groups.ts"
import type { LocalityConfig, LocalityParts } from "../config.ts"
import { spreadLeaders } from "../spread/spreadLeaders.ts"
import { localityStatus } from "../status.ts"
import { drainedPlaces } from "./drainedPlaces.ts"
import { followDrainsAndPauses, transfersLeaders } from "./evacuation.ts"
import { groupsDecidedHere, transferCause } from "./groupsDecidedHere.ts"
import { leaderAfter } from "./leaderAfter.ts"
import { rememberTransfer } from "./rememberTransfer.ts"
import { swimRtt } from "./swimRtt.ts"
import { udpEcho } from "./udpEcho.ts"

/** Places leaders until the scope closes. */
export const placerLayer = (
  config: LocalityConfig,
  parts: LocalityParts,
  engine: ConsensusGroups["Service"]
) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const groups = yield* Groups
      const { decisions } = yield* Overrides
      const { calls } = yield* PeerNetwork
      const { election } = yield* AgentElection
      const locality = yield* buildLocality(config, parts, engine)
      yield* groups.setPlacer({
        evacuates: transfersLeaders(locality),
        latest: locality.latest,
        scores: (status) => locality.scores?.(status) ?? Effect.undefined,
        nextMove: (group, leader) => leaderAfter(locality, group, leader)
      })
      yield* spreadLeaders({ calls, config, decisions, election, locality, store: groups.observer })
      yield* followDrainsAndPauses(locality, config)
      yield* recordTransfers(locality)
      yield* reportLocality(locality)
      return Context.make(LeaderLocality, locality)
    })
  )

const buildLocality = Effect.fnUntraced(function* (
  config: LocalityConfig,
  { localityOptions, rttProbe }: LocalityParts,
  engine: ConsensusGroups["Service"]
) {
  const {
    enabled: _on,
    maxDetour: _detour,
    probe,
    probeKey: _key,
    probeKey_file: _file,
    ...keys
  } = config.locality
  const probes = {
    engine: EngineProbe.layer,
    tcp: TcpConnectProbe.layer(),
    udp: udpEcho(config),
    swim: swimRtt
  }
  const decidedHere = groupsDecidedHere(engine, {
    store: (yield* Groups).observer,
    cause: transferCause(yield* Health, yield* Overrides),
    self: config.node.id
  })
  const layer = LeaderLocality.layer({ ...keys, ...localityOptions }, yield* drainedPlaces).pipe(
    Layer.provide([rttProbe ?? probes[probe], HeartbeatRowExchange.layer]),
    Layer.provide(Layer.succeed(ConsensusGroups, decidedHere))
  )
  return Context.get(yield* Layer.build(layer), LeaderLocality)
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

const reportLocality = Effect.fnUntraced(function* ({ options, recent }: LeaderLocality["Service"]) {
  const { evaluationTimeout, interval, mode, policy, transferTimeout } = options
  const intervalMs = Duration.toMillis(interval)
  yield* (yield* Status).show(
    localityStatus,
    Effect.map(recent, ({ length }) => ({ mode, policy, intervalMs, decisions: length }))
  )
  yield* (yield* Health).watchLoop({
    name: "locality",
    interval,
    // The list, the status and the two checks before a transfer may each take the whole timeout.
    stepTimeout: Duration.sum(Duration.times(evaluationTimeout, 4), transferTimeout),
    // Each decision counts as a step, because one round may cover many groups.
    counters: ["locality_loop_iterations_total", "locality_decisions_total"]
  })
})
