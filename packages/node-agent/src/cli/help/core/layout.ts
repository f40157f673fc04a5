/** Text that fits a terminal of 100 columns. */
import { wrapWords } from "../../../core/wrapWords.ts"

const widthMax = 100

/** A longer name gets a line of its own, so that it does not squeeze every description. */
const nameWidthMax = 24

/** A name and its description. */
export type Row = readonly [name: string, description: string]

/** Breaks the text between words. The first line begins with `first`, and the others with `rest`. */
export const wrap = (text: string, first: string, rest = first): ReadonlyArray<string> =>
  wrapWords(text.match(/\S+/g) ?? [], widthMax, first, rest)

/** The rows in two columns, aligned with those of `all`. */
export const columns = (rows: ReadonlyArray<Row>, all: ReadonlyArray<Row>): ReadonlyArray<string> => {
  const width = Math.max(0, ...all.map(([{ length }]) => (length > nameWidthMax ? 0 : length)))
  const indent = " ".repeat(width + 4)
  return rows.flatMap(([name, description]) =>
    name.length > width || description === ""
      ? [`  ${name}`].concat(wrap(description, indent))
      : wrap(description, `  ${name.padEnd(width)}  `, indent)
  )
}
