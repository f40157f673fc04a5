/** The commands, flags and exit codes of docs/reference/commands.md come from `--help`. */
import { expect, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { CliConfig, CliOutput, type HelpDoc } from "effect/cli"

import { exitMeanings } from "../../src/cli/exit.ts"
import { builtIns } from "../../src/cli/options.ts"
import { coterie } from "../../src/main.ts"
import { runCommand } from "../cli/localityFleet.ts"
import { plain, referencePage, table, withGeneratedPart } from "./generatedPart.ts"

const page = referencePage("commands.md")

const helpOf = async (path: ReadonlyArray<string>): Promise<HelpDoc.HelpDoc> => {
  const shown: Array<HelpDoc.HelpDoc> = []
  const presenter = CliOutput.layerPresenter({
    present: (event) => Effect.sync(() => void (event._tag === "Help" && shown.push(event.helpDoc)))
  })
  await Effect.runPromise(
    Effect.provide(runCommand([...path, "--help"]), [presenter, CliConfig.layer({ builtIns })])
  )
  return shown[0]
}

const meaningOf = (description: Option.Option<string>) => plain(Option.getOrElse(description, () => ""))

const flagRow = ({ aliases, description, name, type }: HelpDoc.FlagDoc) => [
  `\`${[`--${name}`, ...aliases].join(", ")}${type === "boolean" ? "" : ` ${type}`}\``,
  meaningOf(description)
]

/** The sections of these commands, each followed by those of its subcommands. */
const sectionsOf = async (
  parent: ReadonlyArray<string>,
  commands: ReadonlyArray<HelpDoc.SubcommandDoc>
): Promise<Array<string>> => {
  const sections = commands.map(async ({ name }) => {
    const path = [...parent, name]
    const { args = [], description, flags, subcommands = [], usage } = await helpOf(path)
    const rows = [
      ...args.map((arg) => [`\`${arg.name}\``, meaningOf(arg.description)]),
      ...flags.map(flagRow)
    ]
    const children = subcommands.flatMap((group) => group.commands)
    return [
      `### coterie ${path.join(" ")}`,
      `\`${usage}\`: ${plain(description)}.`,
      ...(rows.length > 0 ? [table(["argument", "meaning"], rows)] : []),
      ...(await sectionsOf(path, children))
    ]
  })
  return (await Promise.all(sections)).flat()
}

it("--help lists every command under a task", () => {
  const ungrouped = coterie.subcommands.filter(({ group }) => group === undefined)
  expect(ungrouped.flatMap(({ commands }) => commands.map(({ name }) => name))).toEqual([])
})

it("the page of commands says what --help says", async () => {
  const { globalFlags = [], subcommands = [] } = await helpOf([])
  const tasks = subcommands.map(async ({ commands, group }) =>
    [`## ${group}`].concat(await sectionsOf([], commands))
  )
  const paragraphs = [
    "## Exit codes",
    table(
      ["code", "meaning"],
      exitMeanings.map(([code, meaning]) => [String(code), meaning])
    ),
    "## Flags of every command",
    table(["flag", "meaning"], globalFlags.map(flagRow)),
    ...(await Promise.all(tasks)).flat()
  ]
  await expect(withGeneratedPart(page, paragraphs)).toMatchFileSnapshot(page)
})
