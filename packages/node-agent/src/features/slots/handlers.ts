/** Serves the routes about slots, and adds the Valkey Cluster to `/v1/store`. */
import { AllowsNoReplica } from "@coterie/rebalancer/engine/valkey"
import { Effect, Ref } from "effect"

import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { listOf } from "../../api/listOf.ts"
import { serve } from "../../api/Routes.ts"
import { pinOfSlot } from "../drain/core/pins.ts"
import { override, unpin } from "../drain/decide.ts"
import { Groups } from "../groups/Groups.ts"
import { BalanceGroup } from "../rebalancer/api.ts"
import { SlotPinsApi } from "./api.ts"
import { valkeyReport } from "./clusterHealth.ts"
import { pinNotes, primaryNamed, slotPin } from "./overrides/slotOverrides.ts"
import {
  applyBalance,
  balanceReport,
  balanceRunReport,
  explainNodeReport,
  explainSlotReport,
  stopBalance
} from "./reports.ts"

const answer = <E, R>(report: Effect.Effect<object, E, R>, status = 200) =>
  Effect.map(report, (found) => jsonAnswer(found, status))

/** Why the primary of the shard with this slot or server is where it is. */
const primaryNotes = Effect.fnUntraced(function* (name: string) {
  const primaries = yield* Ref.get((yield* Groups).primaries)
  const report = primaries && (yield* Effect.orElseSucceed(primaries.explain(name), () => undefined))
  return report?.groups.flatMap(({ sentences }) => sentences) ?? []
})

/** Serves the routes of `api.ts`. */
export const serveSlots = Effect.gen(function* () {
  yield* serve(BalanceGroup, {
    balance: ({ query }) =>
      answer(
        Effect.provideService(
          balanceReport(listOf(query.if)),
          AllowsNoReplica,
          query.allowNoReplica === "true"
        )
      ),
    explainSlot: Effect.fnUntraced(function* ({ query: { slot } }) {
      const report = yield* explainSlotReport(slot)
      return jsonAnswer({
        ...report,
        sentences: [...report.sentences, ...(yield* pinNotes(slot)), ...(yield* primaryNotes(`${slot}`))]
      })
    }),
    explainNode: Effect.fnUntraced(function* ({ query }) {
      const { notes, primary } = yield* primaryNamed(query.node)
      const report = yield* explainNodeReport(primary)
      return jsonAnswer({
        ...report,
        sentences: [...notes, ...report.sentences, ...(yield* primaryNotes(query.node))]
      })
    }),
    balanceRun: () => answer(balanceRunReport),
    applyBalance: ({ payload }) => answer(applyBalance(payload.plan), 202),
    stopBalance: () => answer(stopBalance)
  })
  yield* serve(SlotPinsApi, {
    pinSlot: ({ params: { slot }, payload: { node } }) =>
      Effect.flatMap(slotPin(slot, node), (pin) => override({ _tag: "pin", ...pin })),
    unpinSlot: ({ params: { slot } }) => unpin(pinOfSlot(slot))
  })
  const services = yield* Effect.context<Effect.Services<typeof valkeyReport>>()
  yield* Ref.update((yield* Groups).storeFields, (fields) => ({
    ...fields,
    valkey: Effect.provideContext(valkeyReport, services)
  }))
})
