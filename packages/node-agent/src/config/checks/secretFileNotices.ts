/** What may not be meant of the files with secrets: who can read them, and what else is in them. */
import { Effect, FileSystem, type Schema } from "effect"

import { describeConfig } from "../describeConfig.ts"
import { readSecret } from "../files/readSecret.ts"
import type { LoadedConfig } from "../loadConfig.ts"
import { secretOfFileAt, shapeAt } from "../sources/schemaKeys.ts"

/** Keys that name a file with a secret. */
const secretFile = /_file$|\.tls\.key$/

/** Warnings about secret files, one line each. They are not errors, because the contents may be intended. */
export const secretFileNotices = Effect.fnUntraced(function* <Config>(
  schema: Schema.Codec<Config, unknown>,
  loaded: LoadedConfig<Config>
) {
  const notices = yield* Effect.forEach(
    describeConfig(schema, loaded).filter(({ path }) => secretFile.test(path)),
    ({ path, value }) =>
      Effect.all([sharedWith(String(value)), holdsText(schema, path) ? strangeIn(String(value)) : nothing]).pipe(
        Effect.map((found) => found.flat().map((notice) => `${path}: ${notice}`)),
        // The code that uses the file reports why it cannot be read.
        Effect.orElseSucceed(() => [])
      )
  )
  return notices.flat()
})

const holdsText = (schema: Schema.Top, key: string): boolean => {
  const secret = secretOfFileAt(schema, key.split("."))
  return secret !== undefined && shapeAt(schema, secret) === "text"
}

const nothing = Effect.succeed<ReadonlyArray<string>>([])

const sharedWith = Effect.fnUntraced(function* (file: string) {
  const files = yield* FileSystem.FileSystem
  const { mode } = yield* files.stat(file)
  return (mode & 0o077) === 0 ? [] : [`other users may read ${file}; chmod 600 it`]
})

/** Editors and copying leave these, and the other side then refuses a secret that looks right. */
const strangeIn = Effect.fnUntraced(function* (file: string) {
  const secret = yield* readSecret(file)
  if (secret === "") return [`${file} is empty`]
  if (/[\r\n]/.test(secret)) return [`${file} has several lines; all of them count as the secret`]
  return secret === secret.trim()
    ? []
    : [`${file} has white space before the secret; the white space counts as part of the secret`]
})
