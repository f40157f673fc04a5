/** The table of engines, by `backend.kind`. */
import { Context } from "effect"

import { tableOf } from "../core/featureTable.ts"
import type { EngineKind } from "./EngineKind.ts"

/** The kinds of engine that this agent's features bring. */
export class Engines extends Context.Service<Engines, Readonly<Record<string, EngineKind>>>()(
  "@coterie/node-agent/runtime/engines/Engines"
) {}

/** The kinds of all features. Throws if two features give different kinds one name. */
export const engineKindsOf = (
  features: ReadonlyArray<{ readonly name: string; readonly engines?: Engines["Service"] }>
): Engines["Service"] => tableOf(features, "backend.kind", ({ engines }) => engines)
