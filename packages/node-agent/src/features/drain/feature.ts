/** What operators override: drains, pauses and pins. Features that move work need it. */
import { defineFeature } from "../../Feature.ts"
import { drainCommand, pauseCommand, pinCommand, resumeCommand, undrainCommand, unpinCommand } from "./commands.ts"
import { overridesStatus } from "./status.ts"

/** Adds `coterie drain`, `undrain`, `pause`, `resume`, `pin` and `unpin`. Provides `Overrides` and `Workloads`. */
export const drain = defineFeature({
  name: "drain",
  commands: [drainCommand, undrainCommand, pinCommand, unpinCommand, pauseCommand, resumeCommand],
  status: [overridesStatus],
  tables: async () => (await import("./tables.ts")).drainTables,
  rules: async () => (await import("./core/rules.ts")).drainRules,
  layer: async () => (await import("./layer.ts")).drainLayer
})
