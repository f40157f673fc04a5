/** Replaces an engine's driver when a reload changes its credentials or TLS settings. */
import { Effect, Exit, Scope } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { onReload } from "../reload/Reloader.ts"
import { isWithin } from "../reload/settings.ts"

/** How long a replaced driver stays open for the calls that it has begun. A transfer may take a minute. */
const lingerTime = "70 seconds"

/**
 * Opens a driver, and opens it anew after each reload that changes a key within `section`, such as `backend`. Returns a function that gives the
 * newest driver.
 */
export const followLogin = Effect.fnUntraced(function* <Config extends RuntimeConfig, Driver, R>(
  config: Config,
  section: string,
  open: (config: Config) => Effect.Effect<Driver, AgentFailed, R | Scope.Scope>
) {
  const services = yield* Effect.context<R>()
  const agentScope = yield* Effect.scope
  // A scope of its own keeps later drivers at this place in the order of stopping.
  const drivers = yield* Scope.fork(agentScope)
  const openIn = (scope: Scope.Closeable, from: Config) =>
    open(from).pipe(
      Scope.provide(scope),
      Effect.provideContext(services),
      Effect.map((driver) => ({ driver, scope }))
    )
  let current = yield* openIn(yield* Scope.fork(drivers), config)
  /** The new driver closes with the reload, unless it has become the current one. */
  const prepare = Effect.fnUntraced(function* (next: Config) {
    const scope = yield* Scope.fork(drivers)
    yield* Effect.addFinalizer(() => (current.scope === scope ? Effect.void : Scope.close(scope, Exit.void)))
    return yield* openIn(scope, next)
  })
  const switchTo = (opened: typeof current) =>
    Effect.suspend(() => {
      const close = Scope.close(current.scope, Exit.void)
      current = opened
      return Effect.asVoid(Effect.forkIn(Effect.delay(close, lingerTime), drivers))
    })
  yield* onReload((next: Config, changed) =>
    changed.some((key) => isWithin(key, section))
      ? Effect.map(prepare(next), switchTo)
      : Effect.succeed(Effect.void)
  )
  return () => current.driver
})

/** The section of an engine in this configuration, by the path that it had at the start. A reload cannot add, remove or reorder engines. */
export const engineAt = ({ backend, backends }: RuntimeConfig, [, index]: ReadonlyArray<string | number>) =>
  backends[Number(index)] ?? backend
