/** Reads and writes the files of this feature in the state directory. */
import { readFile } from "node:fs/promises"

import { replaceFile } from "@coterie/membership/replaceFile"
import { Effect, Schema } from "effect"

import { AgentFailed } from "../../../AgentFailed.ts"

/** `loss` says what deleting the file does. */
export const readState = <A>(path: string, schema: Schema.Codec<A, unknown>, empty: A, loss: string) => {
  const emptyIfMissing = (cause: unknown): string => {
    if (cause instanceof Error && "code" in cause && cause.code === "ENOENT") return JSON.stringify(empty)
    throw cause
  }
  return Effect.tryPromise(() => readFile(path, "utf8").catch(emptyIfMissing)).pipe(
    Effect.flatMap(Schema.decodeUnknownEffect(Schema.fromJsonString(schema))),
    Effect.mapError(({ cause, message }) => {
      const detail = `cannot read ${path}: ${cause instanceof Error ? cause.message : message}; restore it, or delete it ${loss}`
      return new AgentFailed({ key: "node.stateFolder", detail })
    })
  )
}

export const writeState = (path: string, content: object) =>
  Effect.tryPromise({
    try: () => replaceFile(path, `${JSON.stringify(content)}\n`),
    catch: (cause) => `cannot write ${path}: ${String(cause)}`
  })
