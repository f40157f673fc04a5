/** Rotation of the cluster's keys. */
import { defineFeature } from "../../Feature.ts"
import { keyringCommand } from "./commands.ts"

/** Adds `coterie keyring` and its routes. */
export const keyring = defineFeature({
  name: "keyring",
  commands: [keyringCommand],
  rules: async () => [(await import("./core/rules.ts")).mixedKeys],
  layer: async (config) => (await import("./layer.ts")).keyringLayer(config)
})
