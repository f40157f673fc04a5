/** The web page. Its sources are in the package's folder `page/`. */
import { defineFeature } from "../../Feature.ts"

/** Serves the page at `/ui`. The page shows what the agent's other features serve. */
export const ui = defineFeature({ name: "ui", layer: async () => (await import("./layer.ts")).uiLayer })
