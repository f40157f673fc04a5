import { defineFeature } from "../../Feature.ts"
import { checkCommand, explainCommand } from "./commands.ts"

/** `coterie check` and `explain`, which need neither an agent nor a configuration. */
export const check = defineFeature({
  name: "check",
  commandsFor: (features) => [checkCommand(features), explainCommand(features)]
})
