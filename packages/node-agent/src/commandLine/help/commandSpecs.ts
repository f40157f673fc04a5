/** What the parser knows of a command, reduced to what users are shown. */
import { Context, Option } from "effect"
import { type Command, CommandSpec } from "effect/cli"

import { Help } from "../../cli/help/withHelp.ts"
import { builtIns } from "../../cli/options.ts"

/** The command at this path, which begins with the program's name. Throws if there is none. */
export const specAt = (root: Command.Command.Any, path: ReadonlyArray<string>): CommandSpec.Spec =>
  Option.getOrThrow(CommandSpec.resolve(root, path, { builtIns }))

/** The subcommands that the help lists. */
export const childrenOf = (root: Command.Command.Any, { path, subcommands }: CommandSpec.Spec) =>
  subcommands.filter(({ unlisted }) => !unlisted).map(({ name }) => specAt(root, [...path, name]))

/** The flags that have an effect on the command. */
export const usedFlags = ({ annotations, flags, path }: CommandSpec.Spec): ReadonlyArray<CommandSpec.Flag> => {
  const uses: ReadonlyArray<string> | undefined =
    path.length === 1 ? ["version"] : Context.getOrUndefined(annotations, Help)?.uses
  const isUsed = (name: string) => name === "help" || (uses?.includes(name) ?? name !== "version")
  return flags.filter(({ hidden, name, scope }) => !hidden && (scope._tag !== "Global" || isUsed(name)))
}

/** The placeholder of an argument, such as `NODE`. */
export const argumentName = ({ metavar, name }: CommandSpec.Argument): string => metavar ?? name.toUpperCase()

/** The placeholder of a flag's value, such as `FILE` or `node|host|zone`; undefined for a switch. */
export const valueName = ({ metavar, type }: CommandSpec.Flag): string | undefined => {
  if (type._tag === "Boolean") return undefined
  if (metavar !== undefined) return metavar
  if (type._tag === "Choice") return type.values.join("|")
  if (type._tag === "Path") return type.pathType === "directory" ? "DIRECTORY" : "FILE"
  if (type._tag.startsWith("File")) return "FILE"
  return type._tag === "Int" ? "N" : "VALUE"
}
