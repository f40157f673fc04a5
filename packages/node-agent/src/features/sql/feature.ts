/** The SQL console. It runs in the command's process and its children, and adds nothing to the agent. */
import { defineFeature } from "../../Feature.ts"
import { sqlCommand } from "./commands.ts"

/** Adds `coterie sql`, with the `tables` of all features. Statements that change something need `drain`. */
export const sql = defineFeature({ name: "sql", commandsFor: (features) => [sqlCommand(features)] })
