/** Places the leader of each group where its quorum answers soonest. */
import { defineFeature } from "../../Feature.ts"
import { decisionsCommand, localityCommand, rttCommand, whyGroupCommand } from "./commands.ts"
import { type LocalityParts, localityReloadable, localitySections } from "./config.ts"
import { localityProblems } from "./configProblems.ts"
import { localityStatus } from "./status.ts"

/**
 * Places the leaders of groups. It adds `coterie decisions`, `rtt`, `locality` and `why group`, and the section
 * `locality`. Needs `drain` and `groups`.
 */
export const locality = defineFeature({
  name: "locality",
  config: localitySections,
  reloadable: localityReloadable,
  check: localityProblems,
  commands: [decisionsCommand, rttCommand, localityCommand],
  subcommands: { why: [whyGroupCommand] },
  status: [localityStatus],
  rules: async () => [(await import("./core/obstacles.ts")).drainStuck],
  events: async () => [(await import("./events.ts")).localityEvents],
  tables: async () => (await import("./tables.ts")).localityTables,
  parts: ["localityOptions", "rttProbe"],
  layer: async (config, parts: LocalityParts) => (await import("./layer.ts")).localityLayer(config, parts)
})
