/** Replaces an engine's driver when a reload changes its credentials, or when its TLS files change. */
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, Exit, Scope } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { checkTlsFiles } from "../../config/files/certificates.ts"
import type { FileSet } from "../../config/files/FilesInUse.ts"
import { readFiles, watchFiles } from "../../config/files/followFiles.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import type { EngineAt } from "../../config/sections/backendSchema.ts"
import { type EngineLogin, loadedTexts } from "../../engines/credentials.ts"
import { onReload } from "../reload/Reloader.ts"
import { isWithin } from "../reload/settings.ts"

/** How long a replaced driver stays open for the calls that it has begun. A transfer may take a minute. */
const lingerTime = "70 seconds"

const noFiles: FileSet = {}

/**
 * Opens a driver, and opens it anew after each change. Returns a function that gives the newest driver, and the section
 * that opened it.
 */
export const followLogin = Effect.fnUntraced(function* <Driver, R>(
  { engine, path }: EngineAt,
  followsTls: boolean,
  open: (login: EngineLogin) => Effect.Effect<Driver, AgentFailed, R | Scope.Scope>
) {
  const section = path.join(".")
  const key = `${section}.tls`
  const load = (login: EngineLogin) =>
    followsTls && login.tls !== undefined
      ? readFiles(login.tls).pipe(
          Effect.flatMap((texts) => withTexts(login, texts)),
          Effect.mapError((detail) => new AgentFailed({ key, detail })),
          Effect.provide(NodeFileSystem.layer)
        )
      : Effect.succeed(login)
  // At the start there is nothing to fall back on, so the driver decides whether it can do with the files.
  const { current, prepare } = yield* replaceable(yield* Effect.orElseSucceed(load(engine), () => engine), open)
  const use = Effect.fnUntraced(function* (texts: FileSet) {
    const before = current()
    const commit = yield* Effect.mapError(prepare(yield* withTexts(before.login, texts)), ({ message }) => message)
    // A reload may have come first.
    if (current() === before) yield* commit
  }, Effect.scoped)
  const inUse = () => {
    const { tls } = current().login
    return { paths: tls ?? noFiles, texts: tls === undefined ? noFiles : tls[loadedTexts] }
  }
  const startWatch = yield* watchFiles(key, inUse, use).pipe(
    Effect.provide(NodeFileSystem.layer),
    Effect.provideContext(yield* Effect.context<Scope.Scope>()),
    Effect.cached
  )
  const watch = Effect.suspend(() => (followsTls && current().login.tls !== undefined ? startWatch : Effect.void))
  yield* watch
  yield* onReload((next, changed) =>
    changed.some((one) => isWithin(one, section))
      ? load(engineAt(next, path)).pipe(Effect.flatMap(prepare), Effect.map(Effect.andThen(watch)))
      : Effect.succeed(Effect.void)
  )
  return current
})

const withTexts = (login: EngineLogin, texts: FileSet): Effect.Effect<EngineLogin, string> =>
  login.tls === undefined
    ? Effect.succeed(login)
    : Effect.as(checkTlsFiles(login.tls, texts), { ...login, tls: { ...login.tls, [loadedTexts]: texts } })

const replaceable = Effect.fnUntraced(function* <Driver, R>(
  first: EngineLogin,
  open: (login: EngineLogin) => Effect.Effect<Driver, AgentFailed, R | Scope.Scope>
) {
  const services = yield* Effect.context<R>()
  // A scope of its own keeps later drivers at this place in the order of stopping.
  const drivers = yield* Scope.fork(yield* Effect.scope)
  const openIn = (scope: Scope.Closeable, login: EngineLogin) =>
    open(login).pipe(
      Scope.provide(scope),
      Effect.provideContext(services),
      Effect.map((driver) => ({ driver, login, scope }))
    )
  let current = yield* openIn(yield* Scope.fork(drivers), first)
  const switchTo = (opened: typeof current) =>
    Effect.suspend(() => {
      const close = Scope.close(current.scope, Exit.void)
      current = opened
      return Effect.asVoid(Effect.forkIn(Effect.delay(close, lingerTime), drivers))
    })
  /** Returns the effect that makes the new driver the current one. Otherwise that driver closes with the caller's scope. */
  const prepare = Effect.fnUntraced(function* (next: EngineLogin) {
    const scope = yield* Scope.fork(drivers)
    yield* Effect.addFinalizer(() => (current.scope === scope ? Effect.void : Scope.close(scope, Exit.void)))
    return yield* Effect.map(openIn(scope, next), switchTo)
  })
  return { current: () => current, prepare }
})

/**
 * The section of an engine in this configuration, by the path that it had at the start. A reload cannot add, remove or
 * reorder engines.
 */
const engineAt = ({ backend, backends }: RuntimeConfig, [, index]: ReadonlyArray<string | number>) =>
  backends[Number(index)] ?? backend
