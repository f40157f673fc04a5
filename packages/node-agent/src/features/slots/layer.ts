import { Membership } from "@coterie/membership"
import { Duration, Effect, Layer, SubscriptionRef } from "effect"

import { PeerNetwork } from "../../runtime/cluster/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { EngineHealth } from "../../runtime/engines/EngineHealth.ts"
import { EventLog } from "../../runtime/events/EventLog.ts"
import { Status } from "../../runtime/status/Status.ts"
import { Overrides } from "../drain/Overrides.ts"
import { Workloads } from "../drain/Workloads.ts"
import { rebalancerStatus } from "../rebalancer/status.ts"
import { makeSlotBalance } from "./balance/makeSlotBalance.ts"
import { clusterReader, clusterState, slotFindings } from "./clusterHealth.ts"
import type { SlotsConfig, ValkeyEngine } from "./config.ts"
import { planBasis } from "./core/planBasis.ts"
import { pinMovesNote } from "./core/slotPins.ts"
import { serveSlots } from "./handlers.ts"
import { recordDrains } from "./overrides/recordDrains.ts"
import {
  drainedAs,
  drainOutlook,
  drainPrecheck,
  isServer,
  slotPin,
  undrainOutlook
} from "./overrides/slotOverrides.ts"
import { slotWorkloads } from "./overrides/slotWorkloads.ts"
import { startPrimaries } from "./primaries/startPrimaries.ts"
import type { BalanceSurroundings } from "./SlotBalance.ts"
import { Slots } from "./Slots.ts"
import { valkeyStatus, valkeySummary } from "./status.ts"

/** Provides `Slots`, reports on them, and serves their routes. */
export const slotsLayer = (engine: ValkeyEngine, config: SlotsConfig) =>
  Layer.unwrap(
    Effect.map(SubscriptionRef.make(config.rebalancer), (settings) =>
      Layer.effectDiscard(
        Effect.gen(function* () {
          yield* (yield* EngineHealth).setReader(
            engine.engine.name ?? engine.engine.kind,
            yield* clusterReader
          )
          yield* reportSlots({ config, settings })
          yield* registerWorkloads
          yield* recordDrains
          yield* startPrimaries(config)
          yield* serveSlots
        })
      ).pipe(Layer.provideMerge(Layer.effect(Slots, startBalance(engine, { config, settings }))))
    )
  )

type Configured = Pick<BalanceSurroundings, "config" | "settings">

const startBalance = Effect.fnUntraced(function* (engine: ValkeyEngine, configured: Configured) {
  return yield* makeSlotBalance(engine, {
    ...configured,
    calls: (yield* PeerNetwork).calls,
    events: yield* EventLog,
    election: (yield* AgentElection).election,
    membership: yield* Membership,
    overrides: yield* Overrides
  })
})

const captureServices = Effect.map(
  Effect.context<AgentElection | EngineHealth | Membership | Overrides | Slots>(),
  (services) =>
    <A, E>(effect: Effect.Effect<A, E, AgentElection | EngineHealth | Membership | Overrides | Slots>) =>
      Effect.provideContext(effect, services)
)

/** How many slots the last plan would move; undefined when it is out of date. */
const wantedMoves = Effect.gen(function* () {
  const { latest, servers } = yield* Slots
  const last = yield* latest
  if (last === undefined || servers === undefined) return undefined
  const basis = planBasis((yield* servers.survey).shards, yield* (yield* Overrides).current)
  return last.basis === basis ? last.plan.moves.length : undefined
}).pipe(Effect.orElseSucceed(() => undefined))

const reportSlots = Effect.fnUntraced(function* ({ config: { membership }, settings }: Configured) {
  const status = yield* Status
  yield* status.logAtStart({ backend: "valkey", rebalancer: (yield* Slots).mode })
  const provide = yield* captureServices
  yield* status.show(
    rebalancerStatus,
    Effect.zipWith(provide(wantedMoves), SubscriptionRef.get(settings), (wanted, { interval, mode }) => ({
      intervalMs: Duration.toMillis(interval),
      mode,
      wanted
    }))
  )
  yield* status.show(
    valkeyStatus,
    provide(Effect.map(clusterState("survey"), ({ table }) => valkeySummary(table)))
  )
  yield* status.reportProblems("slots", {
    read: provide(slotFindings("survey")),
    watch: (report) => {
      let isUnconfirmed = false
      return Effect.gen(function* () {
        // A survey asks every server, so an older one is used, except to confirm a new problem.
        const { diagnosis } = yield* provide(slotFindings(isUnconfirmed ? "survey" : "recentSurvey"))
        isUnconfirmed = yield* report(diagnosis)
        yield* Effect.sleep(Duration.times(membership.interval, 2))
      }).pipe(Effect.forever)
    }
  })
})

const registerWorkloads = Effect.gen(function* () {
  const provide = yield* captureServices
  yield* (yield* Workloads).register({
    kind: "slots",
    isCounted: true,
    on: (node, decided) => provide(slotWorkloads(decided, node)),
    outlook: (node, decided) => provide(drainOutlook(decided, node)),
    precheck: (node, decided) => provide(drainPrecheck(decided, node)),
    checkPin: (pin, decided) =>
      "slot" in pin
        ? Effect.map(provide(slotPin(pin.slot, pin.node, decided)), ({ node }) => ({
            node,
            notes: [pinMovesNote]
          }))
        : Effect.undefined,
    // The operator may have fixed what made this drain fail, and repeats it.
    afterDrain: (yield* Slots).retry ?? Effect.void,
    drainedAs: (node, decided) => provide(drainedAs(decided, node)),
    undrainNotes: (node, decided) => provide(undrainOutlook(decided, node)),
    otherNodes: {
      hint: "coterie engine lists the addresses of the servers",
      has: (name) => provide(isServer(name))
    }
  })
})
