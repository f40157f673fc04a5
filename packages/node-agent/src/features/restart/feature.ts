/**
 * Restarts the engine's nodes one at a time. The command line does the work. Agents add the drain, and keep a second
 * operator out.
 */
import { defineFeature } from "../../Feature.ts"
import { restartCommand } from "./commands.ts"

/** Adds `coterie restart`. Needs `drain`, `groups` and `okToStop`. */
export const restart = defineFeature({
  name: "restart",
  commandsFor: (features) => [restartCommand(features)],
  rules: async () => (await import("./core/rules.ts")).restartRules,
  layer: async () => (await import("./layer.ts")).restartLayer
})
