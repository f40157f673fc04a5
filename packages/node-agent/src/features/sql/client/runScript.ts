/** Runs `-c`, a file or the standard input, up to the first error. */
import { Effect } from "effect"

import { usageError } from "../../../cli/exit.ts"
import { cutScript, describeQuery, type Piece } from "../core/script.ts"
import type { Client } from "./Client.ts"
import { failureOf, type Format, printOutcome } from "./printOutcome.ts"

/**
 * Runs one query and prints its outcome. Fails with `CliFailure` for an error in it, and with `SqlError` when the
 * engine is lost.
 */
export const runQuery = Effect.fnUntraced(function* (client: Client, piece: Piece, format: Format) {
  const outcome = yield* client.query(describeQuery(piece.text) ?? piece.text)
  yield* printOutcome(outcome, format)
  if (outcome.error !== undefined) return yield* failureOf(outcome.error, piece)
})

/** Runs the queries in order. A transaction that is left open is an error, because its changes are dropped. */
export const runQueries = Effect.fnUntraced(function* (client: Client, pieces: ReadonlyArray<Piece>, format: Format) {
  for (const piece of pieces) yield* runQuery(client, piece, format)
  if (client.isInTransaction()) return yield* usageError("the transaction was rolled back, because it has no COMMIT")
})

/** The statements of a file, each by itself as in psql. The last one needs no semicolon. */
export const queriesOf = (text: string): ReadonlyArray<Piece> => {
  const { complete, rest } = cutScript({ text: text.trimEnd(), line: 1 })
  return rest.text === "" ? complete : [...complete, rest]
}
