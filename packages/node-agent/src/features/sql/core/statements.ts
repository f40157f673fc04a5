/** Parses the console's own statements. Every other statement is PostgreSQL's to parse. */
import { type Failure, makeReader, type Reader } from "./reader.ts"
import { type SqlProblem, sqlState } from "./SqlProblem.ts"
import { charactersIn, literal, nameOf, splitStatements, type StatementTokens, type Token } from "./tokens.ts"
import { type Operand, readValue, seesValueWord } from "./values.ts"

/** What a pin keeps in place. */
export type Pinned =
  | { readonly kind: "group"; readonly group: Operand }
  | { readonly kind: "shard"; readonly shard: Operand; readonly space: Operand }
  | { readonly kind: "slot"; readonly slot: Operand }

/** A statement that the console handles, or inspects before PostgreSQL does. */
export type Statement =
  | { readonly _tag: "ShowRanges" }
  | { readonly _tag: "ShowRouting"; readonly key: Operand }
  | { readonly _tag: "ShowSchemaVersion" }
  | { readonly _tag: "Drain"; readonly node: Operand; readonly ifExists: boolean; readonly force?: true }
  | { readonly _tag: "Undrain"; readonly node: Operand; readonly ifExists: boolean }
  | { readonly _tag: "Pin"; readonly pinned: Pinned; readonly node: Operand; readonly ifNotExists: boolean }
  | { readonly _tag: "Unpin"; readonly pinned: Pinned; readonly ifExists: boolean }
  | { readonly _tag: "Pause"; readonly duration: Operand | undefined; readonly ifNotExists: boolean }
  | { readonly _tag: "Resume" }
  /** `SET coterie.NAME` or `SET client_encoding`; the value is undefined for `DEFAULT` and `FROM CURRENT`. */
  | { readonly _tag: "Set"; readonly name: string; readonly value: string | undefined }
  /** The beginning of `COPY table (columns) TO`, before `TO`. */
  | { readonly _tag: "CopyTable"; readonly table: string; readonly columns: string }
  /** A statement that would send a transaction's changes before its end. */
  | { readonly _tag: "EarlyCommit"; readonly name: string }

/** A statement and where it stands in the text. */
export interface Located {
  readonly statement: Statement
  readonly start: number
  readonly end: number
}

/** The console's statements in a text, or the first syntax error in one of them. */
export const parseStatements = (text: string): ReadonlyArray<Located> | SqlProblem => {
  const found: Array<Located> = []
  for (const source of splitStatements(text)) {
    const reader = makeReader(source.tokens)
    const statement = readStatement(reader)
    if (statement === undefined) continue
    if (statement._tag !== "CopyTable" && reader.peek() !== undefined) reader.fail("the end of the statement")
    const failure = reader.failure()
    if (failure !== undefined) return syntaxError(text, source, failure)
    found.push({ statement, start: source.tokens[0]?.start ?? 0, end: reader.end() })
  }
  return found
}

const syntaxError = (
  text: string,
  { semicolon }: StatementTokens,
  { expected, token = semicolon }: Failure
): SqlProblem => {
  const where = token === undefined ? "at end of input" : `at or near "${token.text.slice(0, 40).toWellFormed()}"`
  const what = token?.kind === "unterminated" ? "the quote or comment is not closed" : `expected ${expected}`
  return {
    code: sqlState.syntaxError,
    message: `syntax error ${where}: ${what}`,
    position: charactersIn(text.slice(0, token?.start)) + 1
  }
}

const readStatement = (reader: Reader): Statement | undefined => {
  const first = reader.take("word")
  return first && readers.get(nameOf(first))?.(reader)
}

const readers = new Map<string, (reader: Reader) => Statement | undefined>([
  ["show", (reader) => readShow(reader)],
  ["drain", (reader) => ({ _tag: "Drain", ...readNode(reader), ...(reader.takes("force") && { force: true }) })],
  ["undrain", (reader) => ({ _tag: "Undrain", ...readNode(reader) })],
  ["pin", (reader) => readPin(reader)],
  ["unpin", (reader) => readUnpin(reader)],
  ["pause", (reader) => readPause(reader)],
  ["resume", () => ({ _tag: "Resume" })],
  ["set", (reader) => (reader.takes("constraints") ? earlyCommit(reader, "SET CONSTRAINTS") : readSet(reader))],
  [
    "prepare",
    (reader) =>
      reader.takes("transaction") && reader.peek()?.kind === "string"
        ? earlyCommit(reader, "PREPARE TRANSACTION")
        : undefined
  ],
  ["copy", (reader) => readCopy(reader)]
])

const readShow = (reader: Reader): Statement | undefined => {
  if (reader.takes("ranges")) return { _tag: "ShowRanges" }
  if (reader.takes("routing")) {
    reader.takes("for")
    return { _tag: "ShowRouting", key: readValue(reader, "a key in single quotes") }
  }
  if (!reader.takes("schema")) return undefined
  reader.expect("version")
  return { _tag: "ShowSchemaVersion" }
}

const readNode = (reader: Reader) => {
  reader.expect("node")
  const ifExists = readIf(reader, "exists")
  return { node: readName(reader, "a node"), ifExists }
}

const readPin = (reader: Reader): Statement => {
  const [pinned, ifNotExists] = readPinned(reader, "not", "exists")
  reader.expect("to")
  reader.takes("node")
  return { _tag: "Pin", pinned, node: readName(reader, "a node"), ifNotExists }
}

const readUnpin = (reader: Reader): Statement => {
  const [pinned, ifExists] = readPinned(reader, "exists")
  return { _tag: "Unpin", pinned, ifExists }
}

const readPinned = (reader: Reader, ...condition: ReadonlyArray<string>): readonly [Pinned, boolean] => {
  const kind = ["group", "shard", "slot"].find((word) => reader.takes(word)) ?? reader.fail("GROUP, SHARD or SLOT")
  const hasCondition = readIf(reader, ...condition)
  if (kind === "group") return [{ kind, group: readName(reader, "a group") }, hasCondition]
  const number = readValue(reader, `the number of a ${kind}`)
  if (kind === "slot") return [{ kind, slot: number }, hasCondition]
  reader.expect("of")
  return [{ kind: "shard", shard: number, space: readName(reader, "the shards") }, hasCondition]
}

const readPause = (reader: Reader): Statement => {
  const ifNotExists = readIf(reader, "not", "exists")
  if (!reader.takes("for")) return { _tag: "Pause", duration: undefined, ifNotExists }
  reader.takes("interval")
  const expected = "a duration such as '30m'"
  // A number has no unit.
  const duration = reader.peek()?.kind === "number" ? reader.fail(expected) : readValue(reader, expected)
  return { _tag: "Pause", duration, ifNotExists }
}

const readIf = (reader: Reader, ...condition: ReadonlyArray<string>): boolean => {
  if (!reader.takes("if")) return false
  reader.expect(...condition)
  return true
}

/** As in SQL, a name without quotes is folded to lower case. */
const readName = (reader: Reader, of: string): Operand => {
  const name = reader.sees("to") || seesValueWord(reader) ? undefined : reader.take("word", "identifier")
  if (name === undefined) return readValue(reader, `the name of ${of} in single quotes`)
  return `${/^u&/i.test(name.text) ? "U&" : ""}${literal(nameOf(name))}`
}

const earlyCommit = (reader: Reader, name: string): Statement => {
  reader.rest()
  return { _tag: "EarlyCommit", name }
}

const readSet = (reader: Reader): Statement | undefined => {
  if (!reader.takes("session")) reader.takes("local")
  const name = reader.dotted().map(nameOf).join(".").toLowerCase()
  if (name === "names") return reader.peek() && readSetting(reader, "client_encoding")
  if (!name.startsWith("coterie.") && name !== "client_encoding") return undefined
  if (reader.takes("from", "current")) return { _tag: "Set", name, value: undefined }
  if (!reader.takes("to") && !reader.takes("=")) reader.fail("TO or =")
  return readSetting(reader, name)
}

const readSetting = (reader: Reader, name: string): Statement => {
  if (reader.takes("default")) return { _tag: "Set", name, value: undefined }
  if (reader.peek() === undefined || reader.peek()?.kind === "unterminated") reader.fail("a value")
  return { _tag: "Set", name, value: reader.rest().map(valueOf).join("") }
}

/** Escapes stay as they are: no valid value needs one. */
const valueOf = (token: Token): string =>
  token.kind === "string"
    ? token.text.replace(/^(?:[eE]?'|\$[^$]*\$)/, "").replace(/(?:'|\$[^$]*\$)$/, "")
    : nameOf(token)

const readCopy = (reader: Reader): Statement | undefined => {
  const table = reader
    .dotted()
    .map(({ text }) => text)
    .join(".")
  const columns: Array<string> = []
  if (reader.takes("(")) {
    do columns.push(reader.take("word", "identifier")?.text ?? "")
    while (reader.takes(","))
    if (!reader.takes(")")) return undefined
  }
  return table === "" || columns.includes("") || !reader.sees("to")
    ? undefined
    : { _tag: "CopyTable", table, columns: columns.join(", ") || "*" }
}
