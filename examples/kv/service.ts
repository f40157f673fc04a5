/** What runs on every node, whether it is a plain process, an agent or a node of a test. */
import { ElectionGate } from "@coterie/rebalancer"
import { type Duration, Layer } from "effect"

import { engine, locality } from "./locality.ts"
import { placement } from "./placement.ts"
import { Router } from "./Router.ts"
import { Settings } from "./Settings.ts"

export const service = (grace: Duration.Input) =>
  Layer.mergeAll(
    Settings.layer,
    Router.layer,
    placement(grace),
    ElectionGate.layerConsensusGroups,
    locality
  ).pipe(Layer.provide(engine))
