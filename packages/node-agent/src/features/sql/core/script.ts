/** Cuts the lines of a file or of the prompt into queries. */
import { literal, splitStatements } from "./tokens.ts"

/** Text, and the number of the line on which it begins. */
export interface Piece {
  readonly text: string
  readonly line: number
}

/**
 * The statements that are complete, and what follows the last of them; its text is empty if that is only blanks and
 * comments.
 */
export const cutScript = ({ line, text }: Piece): { readonly complete: ReadonlyArray<Piece>; readonly rest: Piece } => {
  const complete: Array<Piece> = []
  let at = 0
  let atLine = line
  const pieceOf = (start: number, end: number): Piece => {
    atLine += text.slice(at, start).split("\n").length - 1
    at = start
    return { text: text.slice(start, end), line: atLine }
  }
  for (const { semicolon, tokens } of splitStatements(text)) {
    const piece = pieceOf(tokens[0]?.start ?? 0, semicolon?.end ?? text.length)
    if (semicolon === undefined) return { complete, rest: piece }
    complete.push(piece)
  }
  return { complete, rest: pieceOf(text.length, text.length) }
}

/** The query behind `\dt`, `\d` or `\d TABLE`; undefined for any other line. */
export const describeQuery = (line: string): string | undefined => {
  const [found, table] = /^\s*\\dt?\+?(?:\s+([^\s;]+))?[\s;]*$/.exec(line) ?? []
  if (found === undefined) return undefined
  return table === undefined
    ? "SELECT relname AS table, obj_description(oid, 'pg_class') AS description FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind = 'r' ORDER BY 1"
    : `SELECT attname AS column, format_type(atttypid, atttypmod) AS type, col_description(attrelid, attnum) AS description FROM pg_attribute WHERE attrelid = ${literal(table)}::text::regclass AND attnum > 0 ORDER BY attnum`
}
