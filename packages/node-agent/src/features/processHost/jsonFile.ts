/** The host's small files. */
import { readFile } from "node:fs/promises"

import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect, type Schema } from "effect"

import { DataDamaged, type ReplicaFailure, tryTo } from "../../hosting/replicaFailure.ts"
import { ifMissing } from "../../system/attempt.ts"
import { decodeStored } from "../../system/storedJson.ts"

/** Undefined if the file does not exist. `remedy` is only for a damaged file: one that cannot be read may be intact. */
export const readJson = <A>(
  path: string,
  schema: Schema.Codec<A>,
  remedy?: string
): Effect.Effect<A | undefined, ReplicaFailure> =>
  Effect.flatMap(
    tryTo(`read ${path}`, () => readFile(path, "utf8").catch(ifMissing(undefined))),
    (text) =>
      text === undefined
        ? Effect.undefined
        : Effect.mapError(
            decodeStored(schema, text),
            () => new DataDamaged({ message: `${path} is damaged${remedy === undefined ? "" : `; ${remedy}`}` })
          )
  )

export const writeJson = (path: string, value: object): Effect.Effect<void, ReplicaFailure> =>
  Effect.uninterruptible(tryTo(`write ${path}`, () => replaceFile(path, `${JSON.stringify(value)}\n`)))
