/** The commands, flags and exit codes of docs/reference/commands.md come from `--help`. */
import { expect, it } from "@effect/vitest"

import { exitMeanings } from "../../src/cli/exit.ts"
import type { Row } from "../../src/cli/help/core/layout.ts"
import { helpPage } from "../../src/commandLine/help/helpPage.ts"
import { coterie } from "../../src/main.ts"
import { plain, referencePage, table, withGeneratedPart } from "./generatedPart.ts"

const page = referencePage("commands.md")

const tableOf = (title: string, rows: ReadonlyArray<Row>) =>
  table(
    [title, "meaning"],
    rows.map(([name, meaning]) => [`\`${name}\``, plain(meaning)])
  )

/** The section of a command, followed by those of its subcommands. */
const sectionsOf = (path: ReadonlyArray<string>): Array<string> => {
  const { args, commands, description, examples, flags, usages } = helpPage(coterie, path)
  const rows = [...args, ...flags]
  const children = commands.flatMap((group) => group.rows.map(([name]) => [...path, name]))
  const lines = examples
    .filter(({ command }) => !children.some((child) => command.startsWith(child.join(" "))))
    .map((example) => `# ${example.description}\n${example.command}`)
  return [
    `### ${path.join(" ")}`,
    `\`${usages[0]}\`: ${plain(description)}.`,
    ...(lines.length > 0 ? [["```sh", ...lines, "```"].join("\n")] : []),
    ...(rows.length > 0 ? [tableOf("argument", rows)] : []),
    ...children.flatMap(sectionsOf)
  ]
}

it("--help lists every command under a task", () => {
  expect(helpPage(coterie, ["coterie"]).commands.filter(({ task }) => task === undefined)).toEqual([])
})

it("the page of commands says what --help says", async () => {
  const paragraphs = [
    "## Exit codes",
    table(
      ["code", "meaning"],
      exitMeanings.map(([code, meaning]) => [String(code), meaning])
    ),
    "## Flags of every command",
    "Every command accepts these flags. Its `--help` lists those that it uses.",
    // `drain` uses them all.
    tableOf("flag", helpPage(coterie, ["coterie", "drain"]).commonFlags),
    ...helpPage(coterie, ["coterie"]).commands.flatMap(({ rows, task }) =>
      [`## ${task}`].concat(rows.flatMap(([name]) => sectionsOf(["coterie", name])))
    )
  ]
  await expect(withGeneratedPart(page, paragraphs)).toMatchFileSnapshot(page)
})
