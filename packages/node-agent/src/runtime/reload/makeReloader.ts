/** Reloads in two phases: every part prepares, and only then does any of them change. */
import { Effect, type FileSystem, Redacted, Semaphore } from "effect"

import { writtenValues } from "../../config/describeConfig.ts"
import { type ConfigSources, readConfig } from "../../config/loadConfig.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { enginesOf } from "../../config/sections/backendSchema.ts"
import { tableOf } from "../../core/featureTable.ts"
import type { Feature } from "../../Feature.ts"
import { configSchema } from "../configSchema.ts"
import { type PrepareReload, type Reloader, ReloadFailed } from "./Reloader.ts"
import { type Change, changesBetween, isWithin, type Settings, settingsOf } from "./settings.ts"

/** Shorter than a command waits. */
const prepareSeconds = 8

const invalid = (...problems: ReadonlyArray<string>) => new ReloadFailed({ reason: "invalid", problems })

/** Reads the configuration that the agent starts with. Fails with `ConfigInvalid`. */
export const makeReloader = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>, sources: ConfigSources) {
  const schema = configSchema(features)
  const read = Effect.gen(function* () {
    const loaded = yield* readConfig(schema, sources)
    return { ...loaded, settings: yield* settingsOf(schema, loaded.config) }
  }).pipe(Effect.provideContext(yield* Effect.context<FileSystem.FileSystem>()))
  let running = yield* read
  const reloadable = reloadableKeys(features, running.config)
  const parts: Array<PrepareReload<RuntimeConfig>> = []
  const lock = yield* Semaphore.make(1)
  let lastFailure: ReloadFailed | undefined

  /** Reads until two readings agree, so that it does not mix the files of before and after a deployment. */
  const readAtRest = Effect.gen(function* () {
    let before = yield* read
    for (;;) {
      const now = yield* Effect.delay(read, "100 millis")
      if (changesBetween(before.settings, now.settings).length === 0) return now
      before = now
    }
  }).pipe(Effect.mapError(({ problems }) => invalid(...problems)))

  const prepare = Effect.gen(function* () {
    const next = yield* readAtRest
    const { changes, notes } = withoutClusterKeys(changesBetween(running.settings, next.settings), next)
    const changed = changes.map(({ key }) => key)
    yield* refuseRestart(changed.filter((key) => !reloadable.some((section) => isWithin(key, section))))
    yield* refuseEmptySecrets(next.settings, changed)
    const commits = yield* Effect.forEach(changed.length === 0 ? [] : parts, (part) =>
      Effect.mapError(part(next.config, changed), ({ message }) => invalid(message))
    )
    return { changes, commits, notes, next }
  }).pipe(
    Effect.catchDefect((defect) => Effect.fail(invalid(`a feature failed to prepare the reload: ${String(defect)}`))),
    Effect.timeoutOrElse({
      duration: `${prepareSeconds} seconds`,
      orElse: () => Effect.fail(invalid(`the configuration could not be loaded within ${prepareSeconds} s`))
    })
  )

  const reloader: Reloader = {
    register: (part) => void parts.push(part),
    written: () => writtenValues(schema, running, sources.file),
    lastFailure: Effect.sync(() => lastFailure),
    reload: Effect.gen(function* () {
      const { changes, commits, notes, next } = yield* prepare
      yield* Effect.all(commits, { discard: true }).pipe(Effect.catchDefect(halfApplied))
      running = next
      lastFailure = undefined
      return { changes, notes }
    }).pipe(
      Effect.tapError((failure) => Effect.sync(() => void (lastFailure = failure))),
      Effect.scoped,
      lock.withPermits(1)
    )
  }
  return { config: running.config, origins: running.origins, reloader }
})

/** A feature broke its promise not to fail. The settings still count as changed, so the next reload applies them again. */
const halfApplied = (defect: unknown) =>
  Effect.fail(invalid(`a feature failed to apply the reload, so restart the agent: ${String(defect)}`))

/**
 * After `coterie keyring` has rotated the keys, operators update `keys_file` for the next start. That must not block
 * every later reload.
 */
const withoutClusterKeys = (
  all: ReadonlyArray<Change>,
  { config: { membership } }: { readonly config: RuntimeConfig }
) => {
  const changes = all.filter(({ key }) => key !== "membership.keys" || membership.keys_file === undefined)
  const note = "the keys in membership.keys_file apply at the next start; coterie keyring changes them now"
  return { changes, notes: changes.length < all.length ? [note] : [] }
}

const refuseRestart = (keys: ReadonlyArray<string>) =>
  keys.length === 0
    ? Effect.void
    : Effect.fail(
        new ReloadFailed({
          reason: "needsRestart",
          problems: [
            `${keys.join(", ")} cannot change while the agent runs: restart it, or undo ${keys.length === 1 ? "that change" : "those changes"}`
          ]
        })
      )

/** A file is empty for a moment while a tool overwrites it. */
const refuseEmptySecrets = (settings: Settings, changed: ReadonlyArray<string>) => {
  const problems = changed.flatMap((key) => {
    const file = settings.get(`${key}_file`)
    const value = settings.get(key)?.value
    const isEmpty = Redacted.isRedacted(value) && Redacted.value(value) === ""
    return file !== undefined && isEmpty ? [`${key}_file: ${file.shown} is empty`] : []
  })
  return problems.length === 0 ? Effect.void : Effect.fail(invalid(...problems))
}

/**
 * The keys and whole sections that a reload may change: those of the runtime, of the features, and of the configured
 * engines.
 */
export const reloadableKeys = (
  features: ReadonlyArray<Feature>,
  config: Pick<RuntimeConfig, "backend" | "backends">
): ReadonlyArray<string> => {
  const kinds = tableOf(features, "backend.kind", ({ engines }) => engines)
  return [
    "diagnosis.ignore",
    "telemetry.log.level",
    ...features.flatMap(({ reloadable = [] }) => reloadable),
    ...enginesOf(config).flatMap(({ engine, path }) =>
      (kinds[engine.kind]?.reloadable ?? []).map((key) => [...path, key].join("."))
    )
  ]
}
