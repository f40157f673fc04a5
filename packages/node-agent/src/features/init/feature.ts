import { defineFeature } from "../../Feature.ts"
import { certCommand } from "./cert/commands.ts"
import { initCommand, joinCommand } from "./commands.ts"

/**
 * Adds `coterie init` and `join`, which write configurations, and `cert`. The files of `init` need an agent with
 * `groups`, `locality` and `slots`.
 */
export const init = defineFeature({
  name: "init",
  commandsFor: (features) => [initCommand(features), joinCommand(features), certCommand]
})
