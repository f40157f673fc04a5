import { defineFeature } from "../Feature.ts"
import { check } from "../features/check/feature.ts"
import { init } from "../features/init/feature.ts"

/**
 * Combines the features `check` and `init`.
 *
 * @deprecated List `check` and `init` instead.
 */
export const setup = defineFeature({
  name: "setup",
  rules: async () => (await check.rules?.()) ?? [],
  commandsFor: (features) => [check, init].flatMap((feature) => feature.commandsFor?.(features) ?? [])
})
