/** The files that configuration keys name: where they are, and the secrets in them. */
import { resolve } from "node:path"

import { swimKeysMax } from "@coterie/membership"
import { Effect, FileSystem, Option, Redacted, Result, Schema } from "effect"

import { type ConfigInvalid, invalid } from "../ConfigInvalid.ts"
import type { RuntimeConfig } from "../runtimeConfig.ts"
import { holdsSecret, isSecret, isSection } from "../secrets.ts"
import { isSwimKey, noSwimKey } from "../sections/swimKey.ts"
import { codecsAt, fileContentAt, secretLengthAt } from "../sources/schemaKeys.ts"
import { type Origin, originOf, type Path, pathKey } from "../sources/SourceTree.ts"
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
}

/** The configuration with absolute paths, and with the secrets that its files hold. Fails with `ConfigInvalid`. */
export const readNamedFiles = Effect.fnUntraced(function* <Config extends RuntimeConfig>(
  written: Config,
  source: Source
) {
  const config: Config = Object.assign({}, written, yield* readValue(written, [], source))
  yield* checkTokens(config.api.tokens_file, source.origins)
  return { ...config, membership: yield* readSwimKeys(config.membership, source.origins) }
})

type Read<A> = Effect.Effect<A, ConfigInvalid, FileSystem.FileSystem>

const readValue = (value: unknown, path: Path, source: Source): Read<unknown> => {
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
  const content = fileContentAt(schema, path)
  if (content === undefined || typeof value !== "string") return [[key, yield* readValue(value, path, source)]]
  const file = resolve(folder, value)
  const refuse = (detail: string) => refuseFile(file, detail, path, origins)
  if (content === "pem") yield* readArmoured(file).pipe(Effect.catch(refuse))
  const lengthMin = secretLengthAt(schema, path)
  if (lengthMin === undefined) return [[key, file]]
  const secret = yield* secretIn(file, path, origins)
  if (Redacted.value(secret).length < lengthMin) return yield* refuse(`needs ${lengthMin} characters or more`)
  const twin = key.replace(/_file$/, "")
  const decoded = Option.firstSomeOf(
    codecsAt(schema, [...path.slice(0, -1), twin]).map((codec) => Schema.decodeOption(codec)(Redacted.value(secret)))
  )
  if (Option.isNone(decoded)) return yield* refuse(`does not hold a valid value for ${twin}`)
  // A union may take the text as a plain value, but all that such a file holds is secret.
  return [
    [key, file],
    [twin, holdsSecret(decoded.value) ? decoded.value : secret]
  ]
})

const readSwimKeys = Effect.fnUntraced(function* (membership: RuntimeConfig["membership"], origins: Origins) {
  const file = membership.keys_file
  if (file === undefined) return membership
  const path = ["membership", "keys_file"]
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
