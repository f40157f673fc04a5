import { Layer } from "effect"

import { serveNotThere } from "../../api/Routes.ts"
import { DecommissionGroup } from "./api.ts"

/** Says how to switch the feature on. */
export const offLayer = Layer.effectDiscard(
  serveNotThere(
    DecommissionGroup,
    "the agents may not change members; set decommission.enabled: true on every agent"
  )
)
