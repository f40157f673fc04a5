/**
 * Reads a value of the console's statements in the forms in which drivers write one: a literal, a parameter or NULL,
 * with any sign, parentheses and casts. For example, psycopg writes `'0:05:00'::interval`, JDBC `('3'::int4)`, and
 * SQLAlchemy `$1::VARCHAR`.
 */
import type { Reader } from "./reader.ts"

/** A value as SQL. PostgreSQL evaluates it, so escapes, parameters and casts work as everywhere else. */
export type Operand = string

/** More than any driver writes. It keeps the recursion short. */
const depthMax = 8

/** Whether the next word begins a value, and so is no name without quotes. */
export const seesValueWord = (reader: Reader): boolean => reader.sees("null") || reader.sees("cast", "(")

/** `expected` describes the value in a syntax error. */
export const readValue = (reader: Reader, expected: string, depth = 0): Operand => {
  let value = depth > depthMax ? reader.fail(expected) : readOperand(reader, expected, depth)
  while (reader.takes(":", ":")) value += `::${readType(reader)}`
  return value
}

const readOperand = (reader: Reader, expected: string, depth: number): Operand => {
  const inner = () => readValue(reader, expected, depth + 1)
  const closed = (text: string) => (reader.expect(")"), `${text})`)
  if (reader.takes("(")) return closed(`(${inner()}`)
  if (reader.takes("cast", "(")) {
    const value = inner()
    reader.expect("as")
    return closed(`CAST(${value} AS ${readType(reader)}`)
  }
  if (reader.takes("null")) return "NULL"
  const sign = ["-", "+"].find((symbol) => reader.takes(symbol))
  if (sign !== undefined) return `(${sign}${reader.take("number")?.text ?? reader.fail(expected)})`
  return reader.take("string", "number", "parameter")?.text ?? reader.fail(expected)
}

/** A type such as `pg_catalog.int4`, `double precision` or `varchar(20)`. */
const readType = (reader: Reader): string => {
  const name =
    reader
      .dotted()
      .map(({ text }) => text)
      .join(".") || reader.fail("a type")
  const type = [name, ...["varying", "precision"].filter((word) => reader.takes(word))].join(" ")
  if (!reader.takes("(")) return type
  const sizes: Array<string> = []
  do sizes.push(reader.take("number")?.text ?? reader.fail("a number"))
  while (reader.takes(","))
  reader.expect(")")
  return `${type}(${sizes.join(", ")})`
}
