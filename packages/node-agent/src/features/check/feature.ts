import { defineFeature } from "../../Feature.ts"
import { checkCommand, explainCommand } from "./commands.ts"

/** Adds `coterie check` and `explain`, which need neither an agent nor a configuration. */
export const check = defineFeature({
  name: "check",
  rules: async () => [
    ...(await import("../../direct/survey/core/expectations.ts")).expectationRules,
    ...(await import("../../direct/survey/core/rules.ts")).checkRules
  ],
  commandsFor: (features) => [checkCommand(features), explainCommand(features)]
})
