/** The results of a query for the command line: read from the engine's messages, and written as JSON or CSV. */
import type { Message } from "./framing.ts"
import { stringsOf } from "./messages.ts"

export interface ResultColumn {
  readonly name: string
  readonly typeId: number
}

/** What one statement returned. Values are PostgreSQL's text. */
export interface StatementResult {
  /** Such as `SELECT 3` or `DRAIN`. */
  readonly command: string
  /** Absent for a statement that returns no rows. */
  readonly columns: ReadonlyArray<ResultColumn> | undefined
  readonly rows: ReadonlyArray<ReadonlyArray<string | null>>
  /** What `COPY ... TO STDOUT` wrote. */
  readonly copied: string
}

/** The statements that were completed. */
export const resultsIn = (messages: ReadonlyArray<Message>): ReadonlyArray<StatementResult> => {
  const results: Array<StatementResult> = []
  let since = 0
  for (const [index, { body, type }] of messages.entries()) {
    if (type !== "C") continue
    const bodies = (wanted: string) =>
      messages.slice(since, index).flatMap((message) => (message.type === wanted ? [message.body] : []))
    results.push({
      command: stringsOf(body)[0] ?? "",
      columns: bodies("T").map(columnsIn)[0],
      rows: bodies("D").map(valuesIn),
      copied: bodies("d").join("")
    })
    since = index
  }
  return results
}

const columnsIn = (body: Buffer): ReadonlyArray<ResultColumn> => {
  let at = 2
  return Array.from({ length: body.readUInt16BE() }, () => {
    const end = body.indexOf(0, at)
    const column = { name: body.toString("utf8", at, end), typeId: body.readUInt32BE(end + 7) }
    at = end + 19
    return column
  })
}

const valuesIn = (body: Buffer): ReadonlyArray<string | null> => {
  let at = 2
  return Array.from({ length: body.readUInt16BE() }, () => {
    const length = body.readInt32BE(at)
    at += 4 + Math.max(0, length)
    return length < 0 ? null : body.toString("utf8", at - length, at)
  })
}

/** smallint, integer, bigint, oid, real, double precision and numeric. */
const numberTypes: ReadonlySet<number> = new Set([21, 23, 20, 26, 700, 701, 1700])
const typeIds = { boolean: 16, json: 114, jsonb: 3802, textArray: 1009, timestamptz: 1184 }

const isNumber = (text: string, typeId: number | undefined): boolean =>
  numberTypes.has(typeId ?? 0) && /^-?\d/.test(text)

/**
 * The result as one line of JSON. Numbers keep all their digits. A second column of a name gets a suffix, such as
 * `id_2`.
 */
export const jsonLineOf = ({ columns = [], command, copied, rows }: StatementResult): string => {
  const names = new Set<string>()
  for (const { name } of columns) {
    let unique = name
    for (let count = 2; names.has(unique); count += 1) unique = `${name}_${count}`
    names.add(unique)
  }
  const keys = [...names].map((name) => JSON.stringify(name))
  const objects = rows.map(
    (row) => `{${row.map((value, index) => `${keys[index]}:${jsonOf(value, columns[index]?.typeId)}`).join(",")}}`
  )
  const copy = copied === "" ? "" : `,"copied":${JSON.stringify(copied)}`
  return `{"schema":"sql/v1","command":${JSON.stringify(command)},"columns":[${keys.join(",")}],"rows":[${objects.join(",")}]${copy}}`
}

const jsonOf = (value: string | null, typeId: number | undefined): string => {
  if (value === null) return "null"
  if (isNumber(value, typeId)) return value
  // JSON has line breaks only between its tokens.
  if (typeId === typeIds.json || typeId === typeIds.jsonb) return value.replaceAll(/[\n\r]/g, " ")
  if (typeId === typeIds.boolean) return String(value === "t")
  if (typeId === typeIds.timestamptz)
    return JSON.stringify(
      value.replace(
        /^([\d-]{10}) (.*[+-]\d\d)(:\d\d)?$/,
        (_, day: string, time: string, minutes?: string) => `${day}T${time}${minutes ?? ":00"}`
      )
    )
  return JSON.stringify(typeId === typeIds.textArray && /^\{(?!\{)/.test(value) ? elementsOf(value) : value)
}

const elementsOf = (array: string): ReadonlyArray<string | null> =>
  (array.slice(1, -1).match(/"(?:[^"\\]|\\.)*"|[^,]+/gs) ?? []).map((element) => {
    if (element === "NULL") return null
    return element.startsWith('"') ? element.slice(1, -1).replaceAll(/\\(.)/gs, "$1") : element
  })

/** A heading and the rows. NULL is an empty field, and the empty string is `""`. */
export const csvLinesOf = ({ columns = [], rows }: StatementResult): ReadonlyArray<string> => [
  columns.map(({ name }) => csvText(name)).join(","),
  ...rows.map((row) =>
    row
      .map((value, index) => (value === null ? "" : isNumber(value, columns[index]?.typeId) ? value : csvText(value)))
      .join(",")
  )
]

/** A spreadsheet runs a cell that begins with one of these, even in quotes. An apostrophe before it keeps it text. */
const formula = /^(?:\s*[=+\-@\uff1d\uff0b\uff0d\uff20]|[\t\r\n])/

const csvText = (text: string): string => {
  const inert = formula.test(text) ? `'${text}` : text
  // Some spreadsheets also split at semicolons and tabs.
  return /^$|[",;\t\r\n]/.test(inert) ? `"${inert.replaceAll('"', '""')}"` : inert
}
