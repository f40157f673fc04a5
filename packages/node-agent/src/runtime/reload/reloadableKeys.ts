/** Which keys a reload may change. */
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { enginesOf } from "../../config/sections/backendSchema.ts"
import { tableOf } from "../../core/featureTable.ts"
import type { Feature } from "../../Feature.ts"

/** Keys and whole sections: those of the runtime, of the features, and of the configured engines. */
export const reloadableKeys = (
  features: ReadonlyArray<Feature>,
  config: Pick<RuntimeConfig, "backend" | "backends">
): ReadonlyArray<string> => {
  const kinds = tableOf(features, "backend.kind", ({ engines }) => engines)
  return [
    "diagnosis.ignore",
    "telemetry.log.level",
    ...features.flatMap(({ reloadable = [] }) => reloadable),
    ...enginesOf(config).flatMap(({ engine, path }) =>
      (kinds[engine.kind]?.reloadable ?? []).map((key) => [...path, key].join("."))
    )
  ]
}
