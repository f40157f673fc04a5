/** Opens an engine, and fills in what its kind leaves to the defaults. */
import { ConsensusGroups } from "@coterie/election"
import { Context, Effect, Layer } from "effect"

import type { EngineKind, OpenOptions } from "./EngineKind.ts"
import { engineProblemOf, type EngineSession } from "./EngineSession.ts"
import { resolvingHosts } from "./resolveHosts.ts"
import { onRunningTime } from "./runningTime.ts"

/**
 * The session, with the `inspect` of its groups unless it has its own. Its readings have the addresses of the members'
 * hosts.
 */
export const withDefaults = (session: EngineSession): EngineSession => {
  const ofGroups = session.groups?.inspect
  const inspect: EngineSession["inspect"] =
    session.inspect ?? (ofGroups && ((options) => Effect.mapError(ofGroups(options), engineProblemOf)))
  if (inspect === undefined) return session
  const withAddresses = resolvingHosts(inspect)
  return { ...session, inspect: (options) => onRunningTime(withAddresses(options)) }
}

/** Opens an engine for the agent. It closes with the scope. */
export const openSession = Effect.fnUntraced(function* (
  kind: EngineKind,
  engine: object,
  key: string,
  options: OpenOptions = {}
) {
  if (kind.open !== undefined) return withDefaults(yield* kind.open(engine, key, options))
  const driver = kind.groups?.(engine, key)
  return withDefaults({ groups: driver && Context.get(yield* Layer.build(driver), ConsensusGroups) })
})
