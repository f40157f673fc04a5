/** The generated parts of docs/reference and docs/api. `npm run docs` rewrites them. */
import { readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"

const marker = "<!-- The rest of this page is generated: npm run docs -->\n"

/** The path of a page. */
export const referencePage = (name: string): string =>
  fileURLToPath(new URL(`../../../../docs/reference/${name}`, import.meta.url))

/** A page with these paragraphs below its marker. What stands above the marker is written by hand. */
export const withGeneratedPart = (page: string, paragraphs: ReadonlyArray<string>): string =>
  `${readFileSync(page, "utf8").split(marker)[0]}${marker}\n${paragraphs.join("\n\n")}\n`

/** A Markdown table with aligned columns, as the formatter leaves it. */
export const table = (head: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>): string => {
  const body = rows.map((row) => row.map((cell) => cell.replaceAll("|", "\\|")))
  const widths = head.map((title, column) => Math.max(3, title.length, ...body.map((row) => row[column].length)))
  const line = (cells: ReadonlyArray<string>) =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column])).join(" | ")} |`
  return [head, widths.map((width) => "-".repeat(width)), ...body].map(line).join("\n")
}

/** Plain text as Markdown that shows the same characters. */
export const plain = (text: string): string => text.replace(/[*<]|(?<![a-z\d])_|_(?![a-z\d])/gi, "\\$&")
