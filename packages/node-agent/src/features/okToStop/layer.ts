/** Starts the feature `okToStop`. */
import { Effect, Layer } from "effect"

import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { NotThere } from "../../api/problems.ts"
import { serve } from "../../api/Routes.ts"
import { answerStop, type Selection } from "../../runtime/engines/core/okToStop.ts"
import { EngineHealth } from "../../runtime/engines/EngineHealth.ts"
import { OkToStopApi, type OkToStopReport, SelectionInvalid } from "./api.ts"

/** Serves the route of `api.ts`. */
export const okToStopLayer = Layer.effectDiscard(
  serve(OkToStopApi, {
    okToStop: ({ query: { host = [], node = [], zone = [] } }) =>
      Effect.map(
        okToStopReport({ nodes: [node].flat(), hosts: [host].flat(), zones: [zone].flat() }),
        (report) => jsonAnswer(report)
      )
  })
)

const okToStopReport = Effect.fnUntraced(function* (selection: Selection) {
  const engines = yield* (yield* EngineHealth).fresh
  if (engines.length === 0)
    return yield* new NotThere({ detail: "no agent manages an engine; set backend.kind" })
  const answer = answerStop(engines, selection)
  if ("mistake" in answer) return yield* new SelectionInvalid({ detail: answer.mistake })
  return { schema: "ok-to-stop/v1", ...answer } satisfies OkToStopReport
})
