/** Prints what became of a query: rows on the standard output, notices on the standard error output. */
import { plural } from "@coterie/election/rules"
import { Console, Effect } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { note } from "../../../cli/print/output.ts"
import { printable, tableLines } from "../../../cli/print/table.ts"
import { csvLinesOf, jsonLineOf, type StatementResult } from "../core/results.ts"
import type { Piece } from "../core/script.ts"
import { type SqlProblem, sqlState } from "../core/SqlProblem.ts"
import type { Outcome } from "./Client.ts"

export type Format = "csv" | "json" | "table"

/** Prints the results and the notices, and leaves the error to the caller. */
export const printOutcome = Effect.fnUntraced(function* ({ error, notices, results }: Outcome, format: Format) {
  // After an error, a line such as DRAIN would claim a change that was rolled back.
  const keptUntil =
    error === undefined ? results.length : results.findLastIndex(({ command }) => command === "COMMIT") + 1
  for (const result of results.filter(({ columns }, index) => index < keptUntil || columns !== undefined))
    yield* format === "json" ? Console.log(jsonLineOf(result)) : write(textOf(result, format))
  for (const { message, severity } of notices) yield* note(printable(`${severity}: ${message}`))
})

/** Waits until the text has left, because the process ends as soon as the command does. */
const write = (text: string) =>
  Effect.callback<void>((resume) => void process.stdout.write(text, () => resume(Effect.void)))

const textOf = (result: StatementResult, format: Format): string => {
  const { columns, command, copied, rows } = result
  if (command.startsWith("COPY")) return copied
  if (columns === undefined) return format === "csv" ? "" : `${command}\n`
  if (format === "csv") return `${csvLinesOf(result).join("\n")}\n`
  const cells = rows.map((row) => row.map((value) => value ?? ""))
  return `${tableLines(
    columns.map(({ name }) => name),
    cells
  ).join("\n")}\n(${plural(rows.length, "row")})\n`
}

/** The error with its SQLSTATE, the line that it points at, and the exit code that fits. */
export const failureOf = ({ code, detail, hint, message, position }: SqlProblem, source?: Piece): CliFailure => {
  const lines = [
    `ERROR ${code}: ${message}`,
    ...(position === undefined || source === undefined ? [] : pointAt(source, position)),
    ...(detail === undefined ? [] : [`DETAIL: ${detail}`]),
    ...(hint === undefined ? [] : [`HINT: ${hint}`])
  ]
  return new CliFailure({ code: exitCodeOf(code), detail: lines.map(printable).join("\n") })
}

/** Characters shown on each side of a position. */
const contextMax = 60

const pointAt = ({ line, text }: Piece, position: number): ReadonlyArray<string> => {
  const characters = Array.from(text.replaceAll("\t", " "))
  const before = characters
    .slice(0, position - 1)
    .join("")
    .split("\n")
  const [after = ""] = characters
    .slice(position - 1, position + contextMax)
    .join("")
    .split(/[\r\n]/)
  const head = `LINE ${line + before.length - 1}: ${before.at(-1)?.slice(-contextMax)}`
  return [`${head}${after}`, `${" ".repeat(Array.from(head).length)}^`]
}

const exitCodes: Readonly<Record<string, number>> = {
  [sqlState.unavailable]: exitCode.unreachable,
  [sqlState.completionUnknown]: exitCode.underWay,
  [sqlState.notPermitted]: exitCode.refused,
  [sqlState.undefinedObject]: exitCode.refused,
  [sqlState.refused]: exitCode.refused,
  [sqlState.readOnly]: exitCode.refused,
  [sqlState.serializationFailure]: exitCode.refused
}

/** The classes 22 and 42 are wrong values and wrong SQL. */
const exitCodeOf = (code: string): number =>
  exitCodes[code] ?? (/^(22|42)/.test(code) ? exitCode.usage : exitCode.internal)
