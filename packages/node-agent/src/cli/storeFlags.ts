/** How a command without an agent is given the store of its leases. */
import { readFileSync } from "node:fs"

import { Effect, Option } from "effect"
import { type Command, Flag } from "effect/cli"

import { decodeText } from "../config/files/decodeText.ts"
import { type CliFailure, usageError } from "./exit.ts"
import { environment } from "./process/environment.ts"

/** `--store` and `--store-file` */
export const storeFlags = {
  store: Flag.String("store").pipe(
    Flag.withMetavar("URL"),
    Flag.withDescription(
      "Where the lease is: redis://, postgres://, etcd:, rqlite:, sqlite: or kubernetes: (env COTERIE_STORE)"
    ),
    Flag.optional
  ),
  storeFile: Flag.String("store-file").pipe(
    Flag.withMetavar("FILE"),
    Flag.withDescription("File with the store's URL; use it if the URL has a password"),
    Flag.optional
  )
}

/** The store's URL, from the flags or the environment. */
export const storeOf = ({
  store,
  storeFile
}: Command.Command.Config.Infer<typeof storeFlags>): Effect.Effect<string, CliFailure> => {
  if (Option.isNone(storeFile)) {
    const url = Option.getOrElse(store, () => environment["COTERIE_STORE"] ?? "")
    return url === ""
      ? usageError("name a store with --store, --store-file or COTERIE_STORE, such as redis://10.0.0.1:6379")
      : Effect.succeed(url)
  }
  if (Option.isSome(store)) return usageError("--store cannot be combined with --store-file")
  return Effect.try({
    try: () => readFileSync(storeFile.value),
    catch: (cause) => usageError(`cannot read --store-file: ${String(cause)}`)
  }).pipe(
    Effect.flatMap((bytes) =>
      Effect.mapError(Effect.fromResult(decodeText(bytes)), (detail) =>
        usageError(`--store-file: ${storeFile.value} ${detail}`)
      )
    ),
    Effect.map((text) => text.trim())
  )
}
