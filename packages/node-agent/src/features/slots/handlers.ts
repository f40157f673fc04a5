/** The slots of a Valkey Cluster: the plan, why, and carrying it out. */
import { Effect } from "effect"
import { HttpApiBuilder } from "effect/http-api"

import { AgentBlocks } from "../../AgentBlocks.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { listOf } from "../../api/listOf.ts"
import { AgentApi } from "../../compat/AgentApi.ts"
import {
  applyBalance,
  balanceReport,
  balanceRunReport,
  explainNodeReport,
  explainSlotReport,
  stopBalance
} from "./reports.ts"
import { pinNotes, primaryNamed } from "./slotOverrides.ts"

/** Answers the group `balance` of the API. */
export const balanceHandlers = HttpApiBuilder.group(AgentApi, "balance", (handlers) =>
  Effect.gen(function* () {
    const blocks = yield* AgentBlocks
    const answer = <E>(report: Effect.Effect<object, E, AgentBlocks>, status = 200) =>
      Effect.map(Effect.provideService(report, AgentBlocks, blocks), (found) => jsonAnswer(found, status))
    return handlers.handleAll({
      balance: ({ query }) => answer(balanceReport(listOf(query.if))),
      explainSlot: ({ query }) => answer(explainPinnedSlot(query.slot)),
      explainNode: ({ query }) => answer(Effect.flatMap(primaryNamed(blocks, query.node), explainNodeReport)),
      balanceRun: () => answer(balanceRunReport),
      applyBalance: ({ payload }) => answer(applyBalance(payload.plan), 202),
      stopBalance: () => answer(stopBalance)
    })
  })
)

const explainPinnedSlot = Effect.fnUntraced(function* (slot: number) {
  const report = yield* explainSlotReport(slot)
  return { ...report, sentences: [...report.sentences, ...(yield* pinNotes(yield* AgentBlocks, slot))] }
})
