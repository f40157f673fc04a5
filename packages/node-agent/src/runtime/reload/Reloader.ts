/** The port through which a running agent takes a new configuration. */
import { Context, Data, Effect, type Scope } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import type { Change } from "./settings.ts"

/**
 * One part's share of a reload. It does everything that may fail, changes nothing yet, and returns the effect that
 * makes the change. That effect runs only if every part has prepared. `changed` holds keys such as `locality.mode`. The
 * scope closes when the reload ends.
 */
export type PrepareReload<Config> = (
  next: Config,
  changed: ReadonlyArray<string>
) => Effect.Effect<Effect.Effect<void>, AgentFailed, Scope.Scope>

/** The configuration is wrong, or changes keys that need a restart. Nothing was changed. */
export class ReloadFailed extends Data.TaggedError("ReloadFailed")<{
  readonly reason: "invalid" | "needsRestart"
  /** One sentence for each thing to correct. */
  readonly problems: ReadonlyArray<string>
}> {}

/** What a reload did. */
export interface Reloaded {
  readonly changes: ReadonlyArray<Change>
  readonly notes: ReadonlyArray<string>
}

/** Reads the configuration again and applies all of it, or none. */
export interface Reloader {
  register(prepare: PrepareReload<RuntimeConfig>): void
  /**
   * The values that the running configuration sets, by key. Secrets are `***`, and files beside the configuration have
   * relative paths.
   */
  written(): ReadonlyMap<string, string>
  /** Waits for a reload that is in progress. */
  readonly reload: Effect.Effect<Reloaded, ReloadFailed>
  /** Why the last reload failed; undefined if it did not. */
  readonly lastFailure: Effect.Effect<ReloadFailed | undefined>
}

/** Undefined in an agent that a program has configured in code. */
export const Reloader = Context.Reference<Reloader | undefined>("@coterie/node-agent/runtime/reload/Reloader", {
  defaultValue: () => undefined
})

/**
 * Registers a function that takes part in every reload that changes a key of the configuration. Call it in a feature's
 * layer, and list the keys in the feature's `reloadable`.
 */
export function onReload<Config extends RuntimeConfig>(prepare: PrepareReload<Config>): Effect.Effect<void>
export function onReload(prepare: PrepareReload<RuntimeConfig>): Effect.Effect<void> {
  return Effect.map(Effect.service(Reloader), (reloader) => reloader?.register(prepare))
}
