/** The list of members, and `force-leave`. */
import { defineFeature } from "../../Feature.ts"
import { membersCommand } from "./commands.ts"

/** Adds `coterie members` and its routes. */
export const members = defineFeature({
  name: "members",
  commands: [membersCommand],
  tables: async () => (await import("./tables.ts")).membersTables,
  layer: async () => (await import("./layer.ts")).membersLayer
})
