/** `coterie sql`: chooses between the prompt, a script and the listener. Only this command loads this file. */
import { readFile } from "node:fs/promises"
import { buffer } from "node:stream/consumers"

import { type Duration, Effect, Option } from "effect"

import { usageError } from "../../cli/exit.ts"
import { Json } from "../../cli/options.ts"
import { decodeText } from "../../config/files/decodeText.ts"
import type { Feature } from "../../Feature.ts"
import { loadCatalog } from "./catalog.ts"
import { openClient } from "./client/Client.ts"
import { failureOf } from "./client/printOutcome.ts"
import { runPrompt } from "./client/runPrompt.ts"
import { queriesOf, runQueries } from "./client/runScript.ts"
import { engineStarter } from "./engine/engineStarter.ts"
import { type Address, checkAddress, listen } from "./listener/listen.ts"
import { makeTableCache } from "./session/tableCache.ts"

export interface Wanted {
  readonly file: Option.Option<string>
  readonly command: Option.Option<string>
  readonly listen: Option.Option<Address>
  readonly csv: boolean
  readonly deadline: Duration.Duration
}

/** Runs the console with the tables of these features. */
export const runConsole = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, wanted: Wanted) {
    const { command, csv, deadline, file } = wanted
    const json = yield* Json
    if (csv && json) return yield* usageError("choose either --csv or --json")
    if ([file, command, wanted.listen].filter((given) => given._tag === "Some").length > 1)
      return yield* usageError("choose one of FILE, -c and --listen; an address is given as --listen=HOST:PORT")
    const address = Option.getOrUndefined(wanted.listen)
    if (address !== undefined) yield* checkAddress(address)
    const queries = address === undefined ? yield* readQueries(wanted) : undefined

    const catalog = yield* loadCatalog(features)
    const options = { catalog, cache: makeTableCache(), deadline }
    const { start } = yield* engineStarter(catalog.tables, deadline)
    if (address !== undefined) return yield* listen(address, start, options)
    const client = yield* openClient(start, options)
    const format = json ? "json" : csv ? "csv" : "table"
    yield* queries === undefined ? runPrompt(client, catalog.tables, format) : runQueries(client, queries, format)
  },
  Effect.scoped,
  Effect.catchTag("SqlError", ({ problem }) => failureOf(problem))
)

/** Undefined where a person types them. */
const readQueries = Effect.fnUntraced(function* ({ command, file }: Wanted) {
  if (Option.isSome(command)) return [{ text: command.value, line: 1 }]
  if (Option.isNone(file) && process.stdin.isTTY) return undefined
  const path = Option.getOrElse(file, () => "-")
  const bytes = yield* Effect.tryPromise({
    try: () => (path === "-" ? buffer(process.stdin) : readFile(path)),
    catch: (cause) =>
      usageError(`cannot read the file (${cause instanceof Error ? cause.message : String(cause)}); to run SQL, use -c`)
  })
  return queriesOf(
    yield* Effect.mapError(Effect.fromResult(decodeText(bytes)), (detail) => usageError(`${path} ${detail}`))
  )
})
