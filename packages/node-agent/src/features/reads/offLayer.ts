import { Effect, Layer } from "effect"

import { NotThere } from "../../api/problems.ts"
import { serveNotThere, servePlain } from "../../api/Routes.ts"
import { ReadsGroup } from "./api.ts"

const detail = "this agent does not track its replica; set reads.enabled: true"

/** Says how to switch the feature on. */
export const offLayer = Layer.effectDiscard(
  Effect.all([
    serveNotThere(ReadsGroup, detail),
    servePlain("OPTIONS", "/replica", Effect.fail(new NotThere({ detail }))),
    servePlain("OPTIONS", "/near", Effect.fail(new NotThere({ detail })))
  ])
)
