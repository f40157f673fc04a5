/** Whether nodes of the engine may stop now. */
import { defineFeature } from "../../Feature.ts"
import { okToStopCommand } from "./commands.ts"

/** Adds `coterie ok-to-stop` and its route. */
export const okToStop = defineFeature({
  name: "okToStop",
  commandsFor: (features) => [okToStopCommand(features)],
  layer: async () => (await import("./layer.ts")).okToStopLayer
})
