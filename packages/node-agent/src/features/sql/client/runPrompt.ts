/** The prompt of `coterie sql`. An error ends the statements of its line, and the prompt goes on. */
import { createInterface } from "node:readline"

import { Effect, FiberSet } from "effect"

import { note } from "../../../cli/print/output.ts"
import type { Table } from "../../../tables/Table.ts"
import { levelSetting } from "../core/rewrite.ts"
import { cutScript, describeQuery, type Piece } from "../core/script.ts"
import type { Client } from "./Client.ts"
import { failureOf, type Format } from "./printOutcome.ts"
import { runQuery } from "./runScript.ts"

const help = `\\dt lists the tables, \\d TABLE shows its columns, \\q quits. Statements end with a semicolon. Besides PostgreSQL's, there are:
  SHOW RANGES;  SHOW ROUTING 'key';  SHOW SCHEMA VERSION;
  DRAIN NODE [IF EXISTS] 'n1' [FORCE];  UNDRAIN NODE [IF EXISTS] 'n1';
  PIN GROUP [IF NOT EXISTS] 'g' TO 'n1';  PIN SHARD 3 OF 'rooms' TO 'n1';  PIN SLOT 5 TO 'n1';
  UNPIN GROUP [IF EXISTS] 'g';  UNPIN SHARD 3 OF 'rooms';  UNPIN SLOT 5;
  PAUSE [IF NOT EXISTS] [FOR '30m'];  RESUME;
  SET ${levelSetting} = 'strong' | 'bounded_staleness:<seconds>' | 'eventual';`

/** Reads and runs statements until `\q` or the end of the input. */
export const runPrompt = Effect.fnUntraced(function* (client: Client, tables: ReadonlyArray<Table>, format: Format) {
  const terminal = yield* openTerminal(tables)
  const lines: AsyncIterator<string, undefined> = terminal[Symbol.asyncIterator]()
  const fork = yield* FiberSet.makeRuntime()
  let unfinished = ""
  let isBusy = false
  let isClosed = false
  const prompt = () => {
    if (isClosed) return
    terminal.setPrompt(`coterie${unfinished === "" ? "=" : "-"}${client.isInTransaction() ? "*" : ""}> `)
    terminal.prompt()
  }
  terminal.on("close", () => (isClosed = true))
  terminal.on("SIGINT", () => {
    if (isBusy) return void fork(client.cancel)
    unfinished = ""
    terminal.write("", { ctrl: true, name: "e" })
    terminal.write("", { ctrl: true, name: "u" })
    prompt()
  })
  yield* note("\\? shows help, \\q quits")
  for (;;) {
    prompt()
    const { value: line } = yield* Effect.promise(() => lines.next())
    if (line === undefined || /^\s*\\q\s*$/.test(line) || (unfinished === "" && /^\s*(exit|quit)[\s;]*$/.test(line)))
      break
    isBusy = true
    if (unfinished === "" && /^\s*(\\|help\b)/.test(line))
      yield* describeQuery(line) === undefined ? note(help) : runAll(client, [{ text: line, line: 1 }], format)
    else {
      const { complete, rest } = cutScript({ text: `${unfinished}${line}\n`, line: 1 })
      unfinished = rest.text
      yield* runAll(client, complete, format)
    }
    isBusy = false
  }
  if (client.isInTransaction()) yield* note("the open transaction was rolled back")
})

const runAll = (client: Client, pieces: ReadonlyArray<Piece>, format: Format) =>
  Effect.forEach(pieces, (piece) => Effect.andThen(runQuery(client, piece, format), client.noteLevel)).pipe(
    Effect.catchTags({
      CliFailure: ({ detail }) => note(detail),
      SqlError: ({ problem }) =>
        Effect.andThen(
          note(`${failureOf(problem).detail}\nstarting a new session with the same read level`),
          client.restart
        )
    })
  )

const openTerminal = (tables: ReadonlyArray<Table>) => {
  const words = [
    ...new Set([
      levelSetting,
      ...tables.flatMap(({ columns, name }) => [name, ...columns.map((column) => column.name)])
    ])
  ]
  const completer = (line: string) => {
    const begun = /(?:coterie\.)?\w*$/.exec(line)?.[0] ?? ""
    return [words.filter((word) => word.startsWith(begun)).toSorted(), begun]
  }
  return Effect.acquireRelease(
    Effect.sync(() => createInterface({ input: process.stdin, output: process.stderr, completer, historySize: 1000 })),
    (terminal) => Effect.sync(() => terminal.close())
  )
}
