/** Opens an engine, and fills in what its kind leaves to the defaults. */
import { ConsensusGroups } from "@coterie/election"
import { Context, Effect, Layer } from "effect"

import type { EngineKind } from "./EngineKind.ts"
import { engineProblemOf, type EngineSession } from "./EngineSession.ts"

/** The session, with the `inspect` of its groups unless it has its own. */
export const withDefaults = (session: EngineSession): EngineSession => {
  const inspect = session.groups?.inspect
  return session.inspect !== undefined || inspect === undefined
    ? session
    : { ...session, inspect: (options) => Effect.mapError(inspect(options), engineProblemOf) }
}

/** Opens an engine for the agent. It closes with the scope. */
export const openSession = Effect.fnUntraced(function* (kind: EngineKind, engine: object, key: string) {
  if (kind.open !== undefined) return withDefaults(yield* kind.open(engine, key, {}))
  const driver = kind.groups?.(engine, key)
  return withDefaults({ groups: driver && Context.get(yield* Layer.build(driver), ConsensusGroups) })
})
