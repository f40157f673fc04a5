/** Rows as the CSV file that PostgreSQL reads for a table. */

interface TypedField {
  readonly field: string
  readonly type: string
}

/** One line for each row. Every value is quoted, because an empty field without quotes is NULL. */
export const tableFile = (
  columns: ReadonlyArray<TypedField>,
  rows: ReadonlyArray<Readonly<Record<string, unknown>>>
): string => rows.map((row) => `${columns.map(({ field, type }) => cellOf(row[field], type)).join(",")}\n`).join("")

/** JSON that PostgreSQL accepts. */
export const jsonText = (value: unknown): string => JSON.stringify(value, (_, inner: unknown) => storableJson(inner))

const storableJson = (value: unknown): unknown => {
  if (typeof value === "string") return storable(value)
  return typeof value !== "object" || value === null || Array.isArray(value)
    ? value
    : Object.fromEntries(Object.entries(value).map(([key, inner]) => [storable(key), inner]))
}

/** PostgreSQL refuses NUL and half of a surrogate pair. One such name must not make a whole table unreadable. */
const storable = (text: string): string => text.toWellFormed().replaceAll("\0", "\ufffd")

const cellOf = (value: unknown, type: string): string =>
  value === undefined || value === null ? "" : `"${textOf(value, type).replaceAll('"', '""')}"`

const textOf = (value: unknown, type: string): string => {
  if (type === "jsonb") return jsonText(value)
  if (Array.isArray(value))
    return `{${value.map((item) => `"${storable(String(item)).replaceAll(/["\\]/g, "\\$&")}"`).join(",")}}`
  return storable(String(value))
}
