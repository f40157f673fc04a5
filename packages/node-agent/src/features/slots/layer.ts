import type { Membership } from "@coterie/membership"
import { Duration, Effect, Layer, Ref } from "effect"

import { serve } from "../../api/Routes.ts"
import { EngineHealth } from "../../engines/EngineHealth.ts"
import type { ValkeyEngine } from "../../engines/valkey/config.ts"
import type { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Status } from "../../runtime/status/Status.ts"
import { pinOfSlot } from "../drain/core/pins.ts"
import { override, unpin } from "../drain/decide.ts"
import type { Overrides } from "../drain/Overrides.ts"
import { Workloads } from "../drain/Workloads.ts"
import { Groups } from "../groups/Groups.ts"
import { serveBalance } from "../rebalancer/handlers.ts"
import { SlotPinsApi } from "./api.ts"
import { makeSlots } from "./balance/makeSlots.ts"
import { clusterReader, clusterState, slotFindings, valkeyReport } from "./clusterHealth.ts"
import type { SlotsConfig } from "./config.ts"
import { pinMovesNote } from "./core/pinMovesNote.ts"
import { recordDrains } from "./overrides/recordDrains.ts"
import { drainedAs, drainOutlook, drainPrecheck, isServer, slotPin, undrainOutlook } from "./overrides/slotOverrides.ts"
import { slotWorkloads } from "./overrides/slotWorkloads.ts"
import { slotBalancer } from "./slotBalancer.ts"
import { Slots } from "./Slots.ts"
import { valkeyStatus, valkeySummary } from "./status.ts"

/** Provides `Slots`, reports on them, and serves their routes. */
export const slotsLayer = (engine: ValkeyEngine, config: SlotsConfig) =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      yield* (yield* EngineHealth).setReader(engine.engine.name ?? engine.engine.kind, yield* clusterReader)
      yield* reportSlots(config)
      yield* registerWorkloads
      yield* recordDrains
      yield* serveBalance(yield* slotBalancer)
      yield* serve(SlotPinsApi, {
        pinSlot: ({ params: { slot }, payload: { node } }) =>
          Effect.flatMap(slotPin(slot, node), (pin) => override({ _tag: "pin", ...pin })),
        unpinSlot: ({ params: { slot } }) => unpin(pinOfSlot(slot))
      })
    })
  ).pipe(Layer.provideMerge(Layer.effect(Slots, makeSlots(engine, config))))

const captureServices = Effect.map(
  Effect.context<AgentElection | EngineHealth | Membership | Overrides | Slots>(),
  (services) =>
    <A, E>(effect: Effect.Effect<A, E, AgentElection | EngineHealth | Membership | Overrides | Slots>) =>
      Effect.provideContext(effect, services)
)

const reportSlots = Effect.fnUntraced(function* ({ membership }: SlotsConfig) {
  const status = yield* Status
  const provide = yield* captureServices
  yield* status.logAtStart({ backend: "valkey" })
  yield* Ref.update((yield* Groups).storeFields, (fields) => ({ ...fields, valkey: provide(valkeyReport) }))
  yield* status.show(valkeyStatus, provide(Effect.map(clusterState("survey"), ({ table }) => valkeySummary(table))))
  yield* status.reportFindings("slots", {
    read: provide(slotFindings("survey")),
    isFromLeader: true,
    watch: (report) => {
      let isUnconfirmed = false
      return Effect.gen(function* () {
        // A survey asks every server, so an older one is used, except to confirm a new problem.
        const found = yield* provide(slotFindings(isUnconfirmed ? "survey" : "recentSurvey"))
        isUnconfirmed = yield* report(found)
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
    afterDrain: (yield* Slots).problems.retry,
    drainedAs: (node, decided) => provide(drainedAs(decided, node)),
    undrainNotes: (node, decided) => provide(undrainOutlook(decided, node)),
    otherNodes: {
      hint: "coterie engine lists the addresses of the servers",
      has: (name) => provide(isServer(name))
    }
  })
})
