/** The host's small files. */
import { readFile } from "node:fs/promises"

import { replaceFile } from "@coterie/membership/replaceFile"
import { Effect } from "effect"
import type { Schema } from "effect"

import { attempt, ifMissing } from "../../runtime/engines/attempt.ts"
import { decodeStored } from "../../runtime/storedJson.ts"

/** Undefined if the file does not exist. */
export const readJson = <A>(path: string, schema: Schema.Codec<A>): Effect.Effect<A | undefined, string> =>
  Effect.flatMap(
    attempt(`read ${path}`, () => readFile(path, "utf8").catch(ifMissing(undefined))),
    (text) =>
      text === undefined
        ? Effect.undefined
        : Effect.mapError(decodeStored(schema, text), () => `${path} is damaged`)
  )

export const writeJson = (path: string, value: object): Effect.Effect<void, string> =>
  Effect.uninterruptible(attempt(`write ${path}`, () => replaceFile(path, `${JSON.stringify(value)}\n`)))
