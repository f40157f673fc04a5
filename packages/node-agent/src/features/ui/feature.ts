/** The web page. Its sources are in the package's directory `page/`. */
import { defineFeature } from "../../Feature.ts"

/** Serves the web UI at `/ui`. It shows the data of the agent's other features. */
export const ui = defineFeature({ name: "ui", layer: async () => (await import("./layer.ts")).uiLayer })
