/** First contact with an engine: commands that need neither an agent nor a configuration. */
import { defineFeature } from "../../Feature.ts"
import { checkCommand, initCommand, joinCommand } from "./commands.ts"
import { explainCommand } from "./explain/command.ts"

/** `coterie check`, `explain`, `init` and `join`. The files of `init` need an agent with `groups`, `locality` and `slots`. */
export const setup = defineFeature({
  name: "setup",
  commandsFor: (features) => [
    checkCommand(features),
    explainCommand(features),
    initCommand(features),
    joinCommand(features)
  ]
})
