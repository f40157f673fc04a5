/** Text tables. */
import { CliOutput } from "effect/cli"

/**
 * Lines of a table under upper-case headings; columns are as wide as their widest cell, and a line has no trailing
 * spaces.
 */
export const tableLines = (
  headings: ReadonlyArray<string>,
  rows: ReadonlyArray<ReadonlyArray<string>>
): ReadonlyArray<string> => {
  const lines = [headings, ...rows].map((line) => line.map(printable))
  const widths = headings.map((_, column) =>
    lines.reduce((widest, line) => Math.max(widest, widthOf(line[column] ?? "")), 0)
  )
  return lines.map((line) =>
    line
      .map((cell, column) => pad(cell, widths[column] ?? 0))
      .join("  ")
      .trimEnd()
  )
}

/** Lines of names and values, the names padded to the same width; values that are undefined are left out. */
export const fieldLines = (fields: Readonly<Record<string, string | undefined>>): ReadonlyArray<string> => {
  const shown = Object.entries(fields).filter((field): field is [string, string] => field[1] !== undefined)
  const width = Math.max(...shown.map(([name]) => name.length))
  return shown.map(([name, value]) => `${pad(name, width)}  ${printable(value)}`)
}

/**
 * Names and labels come from other machines: what would move the cursor or rename the window is shown as a dot; colours
 * stay.
 */
export const printable = (text: string): string =>
  text.replaceAll(colourOrControl, (found) => (found.length > 1 ? found : "·"))

const colourOrControl = new RegExp(`${String.fromCodePoint(0x1b)}\\[[\\d;]*m|\\p{Cc}`, "gu")

/** Unicode's tables take 20 ms to load, and most cells need none. */
const widthOf = (text: string): number => {
  const plain = text.replaceAll(colourOrControl, "")
  return /^[ -~]*$/.test(plain) ? plain.length : CliOutput.displayWidth(text)
}

const pad = (text: string, width: number): string => text + " ".repeat(Math.max(0, width - widthOf(text)))
