/** The generated parts of docs/reference. `npm run docs` rewrites them. */
import { readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"

import { expect } from "vitest"

const marker = "<!-- The rest of this page is generated: npm run docs -->\n"

const pathOf = (page: string) => fileURLToPath(new URL(`../../../../docs/reference/${page}`, import.meta.url))

/** The text of a page as it is now. */
export const readPage = (page: string): string => readFileSync(pathOf(page), "utf8")

/** Expects these paragraphs below the page's marker. What stands above it is written by hand. */
export const expectGeneratedPart = (page: string, paragraphs: ReadonlyArray<string>): Promise<void> => {
  const [written = ""] = readPage(page).split(marker)
  return expect(`${written}${marker}\n${paragraphs.join("\n\n")}\n`).toMatchFileSnapshot(pathOf(page))
}

/** A Markdown table with aligned columns, as the formatter leaves it. */
export const table = (head: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>): string => {
  const body = rows.map((row) => row.map((cell) => cell.replaceAll("|", "\\|")))
  const widths = head.map((title, column) =>
    Math.max(3, title.length, ...body.map((row) => row[column].length))
  )
  const line = (cells: ReadonlyArray<string>) =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column])).join(" | ")} |`
  return [head, widths.map((width) => "-".repeat(width)), ...body].map(line).join("\n")
}

/** Plain text as Markdown that shows the same characters. */
export const plain = (text: string): string => text.replace(/[*<]|(?<![a-z\d])_|_(?![a-z\d])/gi, "\\$&")
