/** Restarts the engine's nodes one at a time. The command line does the work; the agents tell it how the nodes are, and whose turn it is. */
import { defineFeature } from "../../Feature.ts"
import { restartCommand } from "./commands.ts"

/** `coterie restart`. Needs `drain`, `groups` and `okToStop`. */
export const restart = defineFeature({
  name: "restart",
  commands: [restartCommand],
  layer: async () => (await import("./layer.ts")).restartLayer
})
