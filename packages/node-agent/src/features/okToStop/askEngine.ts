/** `coterie ok-to-stop --engine`. */
import { Effect, References } from "effect"

import { usageError } from "../../cli/exit.ts"
import type { EngineFlags } from "../../direct/contact/flags.ts"
import { openEngine } from "../../direct/survey/openEngine.ts"
import type { Selection } from "../../engines/core/answerStop.ts"
import { lagOf, readForStop } from "../../engines/readForStop.ts"
import type { Feature } from "../../Feature.ts"
import { answerFor } from "./answerFor.ts"
import type { OkToStopReport } from "./api.ts"

/** The answer of `check --without`, from a reading that knows nothing from before the question. */
export const askEngine = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, flags: EngineFlags, selection: Selection) {
    const ask = Effect.gen(function* () {
      const { contact, reading } = yield* openEngine(features, flags)
      return { reading, found: yield* answerFor([{ name: contact.kind.title, reading }], selection) }
    }).pipe(Effect.scoped)
    const { found } = yield* readForStop(ask, (last) =>
      "isOk" in last.found && last.found.isOk ? lagOf(last.reading) : 0
    )
    if ("mistake" in found) return yield* usageError(found.mistake)
    const report: OkToStopReport = { schema: "ok-to-stop/v1", ...found }
    return report
  },
  // The answer says what the drivers would log.
  Effect.provideService(References.MinimumLogLevel, "None")
)
