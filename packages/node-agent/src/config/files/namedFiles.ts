/** The files that configuration keys name: where they are, and the secrets in them. */
import { resolve } from "node:path"

import { swimKeysMax } from "@coterie/membership"
import { Effect, FileSystem, Option, Predicate, Redacted, Result, Schema } from "effect"

import { type ConfigInvalid, invalid } from "../ConfigInvalid.ts"
import type { RuntimeConfig } from "../runtimeConfig.ts"
import { holdsSecret, isSecret, isSection } from "../secrets.ts"
import { isSwimKey, noSwimKey } from "../sections/swimKey.ts"
import {
  codecsAt,
  fileContentAt,
  isRequiredAt,
  secretLengthAt,
  secretOfFileAt,
  shapeAt
} from "../sources/schemaKeys.ts"
import { type Origin, originOf, type Path, pathKey, type SourceTree, valueAt } from "../sources/SourceTree.ts"
import { parseTokens } from "./apiTokens.ts"
import { lineBreak } from "./decodeText.ts"
import { readArmoured } from "./readArmoured.ts"
import { readSecret } from "./readSecret.ts"

type Origins = ReadonlyMap<string, Origin>

/** What the paths of a configuration are read against. */
interface Source {
  readonly schema: Schema.Top
  readonly origins: Origins
  /** The directory of the configuration file. */
  readonly folder: string
  /** By `pathKey`, the written keys whose files hold secrets. Reading a file removes its key. */
  readonly unread: Map<string, Path>
}

/** Has a format of its own, and the runtime can read it too. */
const swimKeysFile = ["membership", "keys_file"]

/** The paths of the keys in a written value whose files hold secrets. */
const secretFilesIn = (schema: Schema.Top, written: unknown, path: Path = []): ReadonlyArray<Path> => {
  if (typeof written === "string")
    return secretOfFileAt(schema, path, written) === undefined || pathKey(path) === pathKey(swimKeysFile) ? [] : [path]
  if (typeof written !== "object" || written === null) return []
  return Object.entries(written).flatMap(([key, inner]) => secretFilesIn(schema, inner, [...path, key]))
}

/** A key of a configuration from code that names the file of a secret, while that secret is not set. */
export const findUnreadSecret = (schema: Schema.Top, config: object): Path | undefined =>
  secretFilesIn(schema, config).find((path) => {
    const twin = secretOfFileAt(schema, path)
    return twin === undefined || valueAt(config, twin) === undefined
  })

/** The configuration with absolute paths, and with the secrets that its files hold. Fails with `ConfigInvalid`. */
export const readNamedFiles = Effect.fnUntraced(function* <Config extends RuntimeConfig>(
  decoded: Config,
  { written, ...given }: Omit<Source, "unread"> & { readonly written: unknown }
) {
  const unread = new Map(secretFilesIn(given.schema, written).map((path) => [pathKey(path), path]))
  const source = { ...given, unread }
  const config: Config = Object.assign({}, decoded, yield* readValue(decoded, [], source))
  if (unread.size > 0) {
    const message = "cannot be read into its secret, because the feature's schema renames or transforms these keys"
    return yield* invalid(
      [...unread.values()].map((path) => ({ origin: originOf(source.origins, path), path, message }))
    )
  }
  yield* checkTokens(config.api.tokens_file, source.origins)
  return { ...config, membership: yield* readSwimKeys(config.membership, source.origins) }
})

type Read<A> = Effect.Effect<A, ConfigInvalid, FileSystem.FileSystem>

const readValue = (value: unknown, path: Path, source: Source): Read<unknown> => {
  // An instance of a `Schema.Class` is changed in place, because a copy would lack its private members.
  if (Predicate.isObject(value) && Schema.isSchema(value.constructor))
    return Effect.map(readValue({ ...value }, path, source), (fields) => Object.assign(value, fields))
  if (isSecret(source.schema, path, value)) return Effect.as(refuseSharedSecret(path, source), value)
  if (Array.isArray(value))
    return Effect.forEach(value, (item: unknown, index) => readValue(item, [...path, index], source))
  if (!isSection(value)) return Effect.succeed(value)
  return Effect.map(
    Effect.forEach(Object.entries(value), ([key, inner]) => readKey(inner, [...path, key], source)),
    // A secret from a file replaces the key's own value or default, whichever key comes first.
    (entries) => Object.fromEntries([...entries.flat(), ...entries.flatMap((ofKey) => ofKey.slice(1))])
  )
}

/** The entry of one key, and after it the secret that its file holds. */
const readKey = Effect.fnUntraced(function* (
  value: unknown,
  path: Path,
  source: Source
): Effect.fn.Return<ReadonlyArray<readonly [string, unknown]>, ConfigInvalid, FileSystem.FileSystem> {
  const { folder, origins, schema } = source
  const key = String(path.at(-1))
  const content = typeof value === "string" ? fileContentAt(schema, path, value) : undefined
  if (content === undefined || typeof value !== "string") return [[key, yield* readValue(value, path, source)]]
  const file = resolve(folder, value)
  const refuse = (detail: string) => refuseFile(file, detail, path, origins)
  if (content === "pem") yield* readArmoured(file).pipe(Effect.catch(refuse))
  const twin = pathKey(path) === pathKey(swimKeysFile) ? undefined : secretOfFileAt(schema, path, value)
  if (twin === undefined || codecsAt(schema, twin).length === 0) return [[key, file]]
  const { decoded } = yield* readTwin(file, { path, twin }, source)
  source.unread.delete(pathKey(path))
  return [
    [key, file],
    [String(twin.at(-1)), decoded]
  ]
})

/** The secret `twin` from the file that the key at `path` names, as it would be written and as it decodes. */
const readTwin = Effect.fnUntraced(function* (
  file: string,
  { path, twin }: { readonly path: Path; readonly twin: Path },
  { origins, schema }: Pick<Source, "origins" | "schema">
) {
  const refuse = (detail: string) => refuseFile(file, detail, path, origins)
  const secret = yield* secretIn(file, path, origins)
  const lengthMin = secretLengthAt(schema, twin)
  if (Redacted.value(secret).length < lengthMin) return yield* refuse(`needs ${lengthMin} characters or more`)
  const written = parseSecret(Redacted.value(secret), shapeAt(schema, twin))
  const decoded = Option.flatMap(written, (parsed) =>
    Option.firstSomeOf(codecsAt(schema, twin).map((codec) => Schema.decodeOption(codec)(parsed)))
  )
  if (Option.isNone(decoded)) return yield* refuse(`does not hold a valid value for ${String(twin.at(-1))}`)
  // A union may take the text as a plain value, but all that such a file holds is secret.
  return { written: Option.getOrUndefined(written), decoded: holdsSecret(decoded.value) ? decoded.value : secret }
})

/** Writes each required secret that has only its file into the tree, because the tree cannot be decoded without it. */
export const fillRequiredSecrets = Effect.fnUntraced(function* (
  schema: Schema.Top,
  { origins, value }: SourceTree,
  folder: string
) {
  for (const path of secretFilesIn(schema, value)) {
    const twin = secretOfFileAt(schema, path)
    if (twin === undefined || valueAt(value, twin) !== undefined || !isRequiredAt(schema, twin)) continue
    const file = resolve(folder, String(valueAt(value, path)))
    const { written } = yield* readTwin(file, { path, twin }, { origins, schema })
    Reflect.set(Object(valueAt(value, path.slice(0, -1))), String(twin.at(-1)), written)
  }
})

/** A file holds a list as one entry per line, and anything else but text as JSON. */
const parseSecret = (text: string, shape: ReturnType<typeof shapeAt>): Option.Option<unknown> => {
  if (shape === "text" || shape === undefined) return Option.some(text)
  if (shape === "list") return Option.some(text.split(lineBreak).filter((line) => line.trim() !== ""))
  return Schema.decodeOption(Schema.fromJsonString(Schema.Unknown))(text)
}

const readSwimKeys = Effect.fnUntraced(function* (membership: RuntimeConfig["membership"], origins: Origins) {
  const file = membership.keys_file
  if (file === undefined) return membership
  const path = swimKeysFile
  const refuse = (detail: string) => refuseFile(file, detail, path, origins)
  const lines = Redacted.value(yield* secretIn(file, path, origins)).split(lineBreak)
  const keys = lines.flatMap((line, index) =>
    line.trim() === "" ? [] : [{ key: Redacted.make(line.trim()), line: index + 1 }]
  )
  if (keys.length === 0 || keys.length > swimKeysMax)
    return yield* refuse(`holds ${keys.length} keys; it needs 1 to ${swimKeysMax}, one per line`)
  const wrong = keys.find(({ key }) => !isSwimKey(key))
  if (wrong !== undefined) return yield* refuse(`line ${wrong.line} ${noSwimKey}`)
  return { ...membership, keys: keys.map(({ key }) => key) }
})

/** The API reads them again and again. */
const checkTokens = Effect.fnUntraced(function* (file: string | undefined, origins: Origins) {
  if (file === undefined) return
  const path = ["api", "tokens_file"]
  const tokens = parseTokens(Redacted.value(yield* secretIn(file, path, origins)))
  if (Result.isFailure(tokens)) return yield* refuseFile(file, tokens.failure, path, origins)
})

const secretIn = (file: string, path: Path, origins: Origins) =>
  readSecret(file).pipe(
    Effect.map((secret) => Redacted.make(secret)),
    Effect.catch((detail) => refuseFile(file, detail, path, origins))
  )

const refuseFile = (file: string, detail: string, path: Path, origins: Origins) =>
  invalid([{ origin: originOf(origins, path), path, message: `${file} ${detail}` }])

/** A secret written in the configuration itself is refused when other users of the machine can read the file. */
const refuseSharedSecret = Effect.fnUntraced(function* (secret: Path, { origins, schema }: Source) {
  // A list of secrets is reported by its key.
  const path = secret.slice(0, secret.findLastIndex((segment) => typeof segment === "string") + 1)
  const origin = origins.get(pathKey(path))
  if (origin?._tag !== "File") return
  const files = yield* FileSystem.FileSystem
  const { mode } = yield* files
    .stat(origin.file)
    .pipe(
      Effect.catch(({ message }) =>
        invalid([{ origin, path, message: `is in a file whose permissions cannot be checked: ${message}` }])
      )
    )
  if ((mode & 0o077) === 0) return
  const fileKey = `${String(path.at(-1))}_file`
  const hasFileKey = fileContentAt(schema, [...path.slice(0, -1), fileKey]) !== undefined
  const remedy = hasFileKey ? `use ${fileKey}, or chmod 600 this one` : "chmod 600 it"
  return yield* invalid([{ origin, path, message: `is in a file that other users may read; ${remedy}` }])
})
