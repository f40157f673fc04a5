/** The help of a command, as data and as text. */
import { Context } from "effect"
import type { Command, CommandSpec } from "effect/cli"

import { exitMeanings } from "../../cli/exit.ts"
import { columns, type Row, wrap } from "../../cli/help/core/layout.ts"
import { Help } from "../../cli/help/withHelp.ts"
import { argumentName, childrenOf, specAt, usedFlags, valueName } from "./commandSpecs.ts"

/** What `--help` and the manual say about a command. */
export interface HelpPage {
  readonly description: string
  readonly usages: ReadonlyArray<string>
  readonly commands: ReadonlyArray<{ readonly task: string | undefined; readonly rows: ReadonlyArray<Row> }>
  readonly examples: ReadonlyArray<Command.Command.Example>
  readonly args: ReadonlyArray<Row>
  readonly flags: ReadonlyArray<Row>
  readonly commonFlags: ReadonlyArray<Row>
}

/** The page of the command at this path, which begins with the program's name. */
export const helpPage = (root: Command.Command.Any, path: ReadonlyArray<string>): HelpPage => {
  const spec = specAt(root, path)
  const listed = spec.subcommands.filter(({ unlisted }) => !unlisted)
  const tasks = [...Map.groupBy(listed, ({ group }) => group)]
  const borrowed =
    path.length === 1
      ? tasks.slice(0, 3).flatMap(([, [first]]) => (first ? [specAt(root, [...path, first.name])] : []))
      : childrenOf(root, spec)
  const { common = [], own = [] } = Object.groupBy(usedFlags(spec), ({ scope }) =>
    scope._tag === "Global" ? "common" : "own"
  )
  return {
    description: spec.description ?? "",
    usages: [
      ...(listed.length === 0 || spec.examples.length > 0 ? [usageOf(spec)] : []),
      ...(listed.length === 0 ? [] : [`${path.join(" ")} COMMAND`])
    ],
    commands: tasks.map(([task, commands]) => ({
      task,
      rows: commands.map(({ description, name, shortDescription }) => [name, shortDescription ?? description ?? ""])
    })),
    examples: [...spec.examples, ...borrowed.flatMap(({ examples }) => examples.slice(0, 1))],
    args: spec.arguments.map((argument) => [argumentName(argument), argument.description ?? ""]),
    flags: own.map(flagRow),
    commonFlags: common.map(flagRow)
  }
}

const usageOf = ({ annotations, arguments: args, flags, path }: CommandSpec.Spec): string => {
  const usual = [
    ...args.map((argument) => {
      const name = `${argumentName(argument)}${argument.variadic === undefined ? "" : "..."}`
      return argument.required ? name : `[${name}]`
    }),
    ...flags.filter((flag) => flag.required && flag.type._tag !== "Boolean").map(flagForm),
    "[flags]"
  ]
  return [...path, Context.getOrUndefined(annotations, Help)?.usage ?? usual.join(" ")].join(" ")
}

const flagForm = (flag: CommandSpec.Flag): string => {
  const value = valueName(flag)
  if (value === undefined) return `--${flag.name}`
  return flag.optionalValue === undefined ? `--${flag.name} ${value}` : `--${flag.name}[=${value}]`
}

const flagRow = (flag: CommandSpec.Flag): Row => {
  const letters = flag.aliases.filter(({ length }) => length === 1).map((letter) => `-${letter}`)
  const others = flag.aliases.filter(({ length }) => length > 1).map((alias) => `--${alias}`)
  return [
    [...letters, flagForm(flag)].join(", "),
    `${flag.description ?? ""}${others.length === 0 ? "" : ` (also ${others.join(", ")})`}`
  ]
}

/** The text of `--help`, in at most 100 columns. */
export const helpText = (root: Command.Command.Any, path: ReadonlyArray<string>): string => {
  const { args, commands, commonFlags, description, examples, flags, usages } = helpPage(root, path)
  const names = commands.flatMap(({ rows }) => rows)
  const parameters = [...args, ...flags, ...commonFlags]
  const codes = exitMeanings.map(([code, meaning]): Row => [String(code), meaning])
  const sections: ReadonlyArray<readonly [title: string, lines: ReadonlyArray<string>]> = [
    ["USAGE", usages.flatMap((usage) => wrap(usage, "  ", "      "))],
    ...commands.map(({ rows, task }) => [task === undefined ? "COMMANDS" : `${task}:`, columns(rows, names)] as const),
    [
      "EXAMPLES",
      // A command stays on one line, so that it can be copied.
      examples.flatMap(({ command, description = "" }) => wrap(description, "  # ").concat(`  ${command}`))
    ],
    ["ARGUMENTS", columns(args, parameters)],
    ["FLAGS", columns(flags, parameters)],
    [flags.length === 0 ? "FLAGS" : "COMMON FLAGS", columns(commonFlags, parameters)],
    ["EXIT CODES", path.length === 1 ? columns(codes, codes) : []]
  ]
  return [wrap(description, ""), ...sections.map(([title, lines]) => (lines.length === 0 ? [] : [title].concat(lines)))]
    .filter(({ length }) => length > 0)
    .map((lines) => lines.join("\n"))
    .join("\n\n")
}
