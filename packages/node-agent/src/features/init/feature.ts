import { defineFeature } from "../../Feature.ts"
import { initCommand, joinCommand } from "./commands.ts"

/** Adds `coterie init` and `join`, which write configurations. The files of `init` need an agent with `groups`, `locality` and `slots`. */
export const init = defineFeature({
  name: "init",
  commandsFor: (features) => [initCommand(features), joinCommand(features)]
})
