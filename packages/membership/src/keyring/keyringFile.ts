/** A node's key ring on disk, so that keys installed or removed at run time stay so after a restart. */
import { createHash } from "node:crypto"
import { readFile } from "node:fs/promises"

import { Effect, Redacted, Schema } from "effect"

import { swimKeysMax } from "../members/core/clusterLimits.ts"
import { replaceFile } from "../platform/replaceFile.ts"
import { type NamedKey, ringAtStart } from "./core/keptRing.ts"

/** The ring on disk cannot be used; nothing was started. */
export class KeyringFileFailed extends Schema.TaggedError<KeyringFileFailed>()("KeyringFileFailed", {
  /**
   * `tooManyKeys`: the configured keys and the kept ones do not fit a ring together; `file`: the file is damaged, or
   * the system refuses it.
   */
  reason: Schema.Literals(["tooManyKeys", "file"]),
  detail: Schema.String
}) {
  override get message(): string {
    return this.detail
  }
}

const Content = Schema.fromJsonString(
  Schema.Struct({
    /** The first one seals. */
    keys: Schema.NonEmptyArray(Schema.String).check(Schema.isMaxLength(swimKeysMax)),
    /** Hashes of the configured keys as they were when the ring was written. */
    configured: Schema.Array(Schema.String).check(Schema.isMaxLength(swimKeysMax))
  })
)
const decode = Schema.decodeUnknownEffect(Content)
const encode = Schema.encodeEffect(Content)

/** The keys of a keyring. The node sends with the first. */
export type RingKeys = readonly [Redacted.Redacted, ...ReadonlyArray<Redacted.Redacted>]

/** A keyring that is stored on disk, as `openKeyring` returns it. */
export interface KeptKeyring {
  /** The keys to start with. */
  readonly keys: RingKeys
  /** Saves these keys. Fails with the system's error, as a clause. */
  readonly save: (keys: RingKeys) => Effect.Effect<void, string>
}

/**
 * Reads the ring from this file, and applies what has changed in the configuration since it was written. Fails with
 * `KeyringFileFailed` if the file is damaged or there are too many keys.
 */
export const openKeyring = Effect.fn("openKeyring")(function* (path: string, configured: RingKeys) {
  const named = configured.map(nameKey)
  const kept = yield* readKept(path)
  const ring = ringAtStart(named, kept)
  if (ring.length > swimKeysMax)
    return yield* new KeyringFileFailed({
      reason: "tooManyKeys",
      detail: `its keys and those in ${path} are ${ring.length} together, and a ring holds ${swimKeysMax}; drop keys that are not used any more`
    })
  const [first = "", ...others] = ring
  const keys: RingKeys = [Redacted.make(first), ...others.map((key) => Redacted.make(key))]
  const save = (ring: RingKeys) =>
    encode({ keys: mapKeys(ring), configured: named.map(({ name }) => name) }).pipe(
      Effect.orDie,
      Effect.flatMap((text) =>
        Effect.tryPromise({
          try: () => replaceFile(path, `${text}\n`),
          catch: (cause) => `cannot write ${path}: ${codeOf(cause)}`
        })
      ),
      Effect.uninterruptible
    )
  yield* Effect.mapError(save(keys), (detail) => new KeyringFileFailed({ reason: "file", detail }))
  return { keys, save } satisfies KeptKeyring
})

const mapKeys = ([first, ...others]: RingKeys): readonly [string, ...ReadonlyArray<string>] => [
  Redacted.value(first),
  ...others.map((key) => Redacted.value(key))
]

const nameKey = (key: Redacted.Redacted): NamedKey => named(Redacted.value(key))
const named = (key: string): NamedKey => ({
  key,
  name: createHash("sha256").update("coterie configured key").update(key).digest("hex")
})

const readKept = Effect.fnUntraced(function* (path: string) {
  const failed = (detail: string) => new KeyringFileFailed({ reason: "file", detail: `${path} ${detail}` })
  const text = yield* Effect.tryPromise({
    try: () => readFile(path, "utf8").catch(missing),
    catch: (cause) => failed(`cannot be read: ${codeOf(cause)}; check its owner and permissions`)
  })
  if (text === undefined) return undefined
  // The cause would quote keys.
  const { configured, keys } = yield* Effect.mapError(decode(text), () =>
    failed("is damaged; restore it, or remove it to start with the configured keys")
  )
  return { keys: keys.map(named), configured }
})

const missing = (cause: unknown): undefined => {
  if (codeOf(cause) !== "ENOENT") throw cause
}

const codeOf = (cause: unknown): string =>
  cause instanceof Error && "code" in cause ? String(cause.code) : String(cause)
