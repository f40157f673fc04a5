/** `coterie ok-to-stop --engine`. */
import { Effect, References } from "effect"

import { usageError } from "../../cli/exit.ts"
import type { EngineFlags } from "../../direct/contact/flags.ts"
import { openEngine } from "../../direct/survey/openEngine.ts"
import type { Selection } from "../../engines/core/answerStop.ts"
import type { Feature } from "../../Feature.ts"
import { answerFor } from "./answerFor.ts"
import type { OkToStopReport } from "./api.ts"

/** The answer of `check --without`. */
export const askEngine = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, flags: EngineFlags, selection: Selection) {
    const { contact, reading } = yield* openEngine(features, flags)
    const found = yield* answerFor([{ name: contact.kind.title, reading }], selection)
    if ("mistake" in found) return yield* usageError(found.mistake)
    const report: OkToStopReport = { schema: "ok-to-stop/v1", ...found }
    return report
  },
  Effect.scoped,
  // The answer says what the drivers would log.
  Effect.provideService(References.MinimumLogLevel, "None")
)
