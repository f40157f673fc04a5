/** The codes of `diagnosis.ignore`, which a reload may change. */
import { Effect } from "effect"

import { CurrentConfig } from "../../config/CurrentConfig.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { enginesOf } from "../../config/sections/backendSchema.ts"
import { mutable } from "../../engines/core/diagnose.ts"
import { Engines } from "../../engines/Engines.ts"
import type { Feature } from "../../Feature.ts"
import { onReload } from "../reload/Reloader.ts"
import { unknownCodes } from "./knownRules.ts"
import { describeMissing } from "./noteMissingCommands.ts"

const warning = "diagnosis.ignore has unknown codes; coterie explain lists all"

/**
 * Returns how to read the codes. An unknown code only warns: it may be of another release, which shares the
 * configuration.
 */
export const followMuted = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>) {
  const table = yield* Engines
  const missing = describeMissing(features)(warning)
  let muted: ReadonlyArray<string> = []
  const adopt = Effect.fnUntraced(function* (config: RuntimeConfig) {
    muted = mutable(config.diagnosis.ignore)
    const own = enginesOf(config).flatMap(({ engine }) => table[engine.kind] ?? [])
    // An agent without an engine reports on those beside the others.
    const codes = yield* unknownCodes(features, own.length > 0 ? own : Object.values(table), muted)
    if (codes.length > 0)
      yield* Effect.logWarning(missing === "" ? warning : `${warning} (${missing})`).pipe(
        Effect.annotateLogs({ codes })
      )
  })
  yield* adopt(yield* CurrentConfig)
  yield* onReload((next) => Effect.succeed(adopt(next)))
  return Effect.sync(() => muted)
})
