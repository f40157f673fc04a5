/** `coterie token create`: a token for a caller of the API. */
import { open } from "node:fs/promises"

import { Effect, FileSystem, Option, Result, Schema } from "effect"

import { holderName, newToken, parseTokens, type TokenHolder, tokenLine } from "../config/files/apiTokens.ts"
import { readBounded } from "../config/files/readBounded.ts"
import { messageOf } from "../system/attempt.ts"
import { writeSynced } from "../system/writeSynced.ts"
import { usageError } from "./exit.ts"
import { note, printReport } from "./print/output.ts"

const NewToken = Schema.Struct({
  schema: Schema.Literal("token-create/v1"),
  token: Schema.String,
  /** What `api.tokens_file` needs. */
  line: Schema.String
})

const fileBytesMax = 1024 * 1024

/** Prints a new token, the only time that anybody sees it, and adds its hash to the file. */
export const createToken = Effect.fnUntraced(function* (holder: TokenHolder, file: Option.Option<string>) {
  if (!holderName.test(holder.name))
    return yield* usageError(`"${holder.name}" is not a valid name: use 1 to 64 ASCII letters, digits and _.@-`)
  const token = newToken()
  const line = tokenLine(token, holder)
  if (Option.isSome(file)) yield* addLine(file.value, line, holder.name)
  yield* printReport(NewToken, { schema: "token-create/v1", token, line }, () => [token])
  yield* note(
    Option.isSome(file)
      ? `added the token's hash to ${file.value}; an agent accepts the token once its api.tokens_file has that line`
      : `add this line to api.tokens_file on every node:\n${line}`
  )
})

const addLine = Effect.fnUntraced(function* (file: string, line: string, name: string) {
  const files = yield* FileSystem.FileSystem
  const isThere = yield* Effect.orElseSucceed(files.exists(file), () => true)
  const text = isThere
    ? yield* Effect.mapError(readBounded(file, fileBytesMax), (detail) => usageError(`${file} ${detail}`))
    : ""
  const known = parseTokens(text)
  if (Result.isFailure(known)) return yield* usageError(`${file} ${known.failure}`)
  if ([...known.success.values()].some((holder) => holder.name === name))
    return yield* usageError(`${file} already has a token for ${name}; remove its line first, or choose another name`)
  const gap = text === "" || text.endsWith("\n") ? "" : "\n"
  yield* Effect.tryPromise({
    try: () => open(file, "a", 0o600).then((opened) => writeSynced(opened, file, `${gap}${line}\n`)),
    catch: (cause) => usageError(`${file} cannot be written: ${messageOf(cause)}`)
  })
})
