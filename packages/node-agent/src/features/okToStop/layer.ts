/** Starts the feature `okToStop`. */
import { Effect, Layer, Option } from "effect"

import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { NotThere } from "../../api/problems.ts"
import { serve } from "../../api/Routes.ts"
import type { Selection } from "../../engines/core/answerStop.ts"
import { EngineHealth, type EngineReport } from "../../engines/EngineHealth.ts"
import { lagAtAgent, readForStop } from "../../engines/readForStop.ts"
import { Overrides } from "../drain/Overrides.ts"
import { Turns } from "../drain/Turns.ts"
import { answerFor } from "./answerFor.ts"
import { OkToStopApi, type OkToStopReport, SelectionInvalid } from "./api.ts"

export const okToStopLayer = Layer.effectDiscard(
  serve(OkToStopApi, {
    okToStop: ({ query: { acceptUnchecked, host = [], ignore = [], node = [], zone = [] } }) =>
      Effect.map(
        okToStopReport({
          nodes: [node].flat(),
          hosts: [host].flat(),
          zones: [zone].flat(),
          ignored: [ignore].flat(),
          acceptsUnchecked: acceptUnchecked === "true"
        }),
        (report) => jsonAnswer(report)
      )
  })
)

/**
 * A script may also ask just after it has brought a node back, so a no waits out the lag too. The first reading is a
 * light one, which refuses a wrong name at once.
 */
export const okToStopReport = Effect.fnUntraced(function* (selection: Selection) {
  const preview = Effect.tap(read(selection, false), (engines) => answer(selection, engines))
  return yield* answer(selection, yield* readForStop(read(selection, true), lagAtAgent, preview))
})

/**
 * Only the agents' leader knows the turns, and a restart's command may stop it. But a turn drains its node, and every
 * agent knows the drains.
 */
const restarting: Effect.Effect<Pick<Selection, "inTurn" | "mayBeInTurn">> = Effect.gen(function* () {
  const turns = yield* Effect.serviceOption(Turns)
  const overrides = yield* Effect.serviceOption(Overrides)
  // An agent without the feature `drain` knows no restarts.
  if (Option.isNone(turns) || Option.isNone(overrides)) return {}
  const inTurn = yield* turns.value.confirmed
  return inTurn === undefined ? { mayBeInTurn: (yield* overrides.value.current).drained } : { inTurn }
})

const read = ({ hosts, nodes, zones }: Selection, isThorough: boolean) => {
  const isOfNodes = nodes.length > 0 && hosts.length + zones.length === 0
  return EngineHealth.use((health) => health.inspect({ nodes: isOfNodes ? nodes : undefined, isThorough }))
}

const answer = Effect.fnUntraced(function* (selection: Selection, engines: ReadonlyArray<EngineReport>) {
  if (engines.length === 0) return yield* new NotThere({ detail: "no agent manages an engine; set backend.kind" })
  const found = yield* answerFor(engines, { ...selection, ...(yield* restarting) })
  if ("mistake" in found) return yield* new SelectionInvalid({ detail: found.mistake })
  return { schema: "ok-to-stop/v1", ...found } satisfies OkToStopReport
})
