/** The parser's errors in the words of the help. */
import { nearestWord } from "@coterie/membership/internal/core/nearestWord"
import type { CliError, CommandSpec } from "effect/cli"

import { featureOfCommand } from "../../core/missingCommands.ts"
import { argumentName, usedFlags, valueName } from "./commandSpecs.ts"

/** One line for each mistake in a call of this command. */
export const describeMistakes = (
  spec: CommandSpec.Spec,
  errors: ReadonlyArray<CliError.NonShowHelpErrors>
): ReadonlyArray<string> => {
  const successors = errors.flatMap((error) => successorOf(spec, error) ?? [])
  if (successors.length > 0) return successors
  // After an unknown command, all of its flags are unknown too.
  const unknown = errors.find(({ _tag }) => _tag === "UnknownSubcommand")
  return (unknown === undefined ? errors : [unknown]).map((error) => describeMistake(spec, error))
}

/** Names what has replaced a command or flag of 1.8. */
const successorOf = (spec: CommandSpec.Spec, error: CliError.NonShowHelpErrors): string | undefined => {
  if (error._tag === "UnknownSubcommand" && error.subcommand === "store" && spec.path.length === 1)
    return "the command store is now called engine"
  if (error._tag !== "UnrecognizedOption") return undefined
  if (error.option === "--completions") return "--completions is now the command completion"
  const hasFolder = spec.flags.some(({ name }) => name === "folder")
  return error.option === "--directory" && hasFolder ? "--directory is now called --folder" : undefined
}

const describeMistake = (spec: CommandSpec.Spec, error: CliError.NonShowHelpErrors): string => {
  const command = spec.path.join(" ")
  switch (error._tag) {
    case "UnknownSubcommand":
      return `${command} has no command ${JSON.stringify(error.subcommand)}${ownerOf(spec, error.subcommand) ?? orMeant(error.suggestions)}`
    case "UnrecognizedOption":
      return `${command} has no flag ${error.option}${orMeant(similarFlags(spec, error.option))}`
    case "UnexpectedArgument":
      return `${command} does not expect ${error.arguments.map((word) => JSON.stringify(word)).join(" ")}`
    case "MissingArgument":
      return `${placeholderOf(spec, error.argument)} is missing`
    case "MissingOption":
      return `--${error.option} is missing`
    case "InvalidValue":
      return describeValue(spec, error)
    case "DuplicateOption":
    case "UserError":
    case "ValidationError":
      return error.message
  }
}

const ownerOf = ({ path }: CommandSpec.Spec, name: string): string | undefined => {
  const feature = featureOfCommand.get([...path.slice(1), name].join(" "))
  return feature === undefined ? undefined : `; it needs the feature ${feature}`
}

const orMeant = (guesses: ReadonlyArray<string>): string =>
  guesses.length === 0 ? "" : `; did you mean ${guesses.join(" or ")}?`

/**
 * The flags that begin as this one does, such as `--password-file` for `--password`; or else the one with the closest
 * spelling.
 */
const similarFlags = (spec: CommandSpec.Spec, option: string): ReadonlyArray<string> => {
  const given = option.replace(/^-+/, "")
  if (given.length < 2) return []
  const names = usedFlags(spec)
    .flatMap(({ aliases, name }) => [name].concat(aliases))
    .filter((name) => name.length > 1 && name !== given)
  const longer = names.filter((name) => name.startsWith(given))
  return (longer.length > 0 ? longer : [nearestWord(given, names) ?? []].flat()).map((name) => `--${name}`)
}

const placeholderOf = (spec: CommandSpec.Spec, name: string): string => {
  const argument = spec.arguments.find((one) => one.name === name)
  return argument === undefined ? name.toUpperCase() : argumentName(argument)
}

const describeValue = (spec: CommandSpec.Spec, { expected, kind, option, value }: CliError.InvalidValue) => {
  const flag = kind === "flag" ? spec.flags.find(({ name }) => name === option) : undefined
  if (flag !== undefined && value === "") return `--${option} needs a value: ${valueName(flag) ?? "true or false"}`
  const parameter = flag ?? spec.arguments.find(({ name }) => name === option)
  const name = kind === "flag" ? `--${option}` : placeholderOf(spec, option)
  return `${name} cannot be ${JSON.stringify(value)}: ${expectationOf(parameter?.type, value) ?? withoutPreamble(expected)}`
}

/** Undefined if the value has the right type, so that a rule of the command has refused it. */
const expectationOf = (type: CommandSpec.Type | undefined, value: string): string | undefined => {
  if (type?._tag === "Choice") return `expected one of ${type.values.join(", ")}`
  if (type?._tag === "Boolean") return "expected true or false"
  return type?._tag === "Int" && !Number.isSafeInteger(Number(value)) ? "expected a whole number" : undefined
}

/** The parser gives a schema's message only as part of its own. */
const withoutPreamble = (expected: string): string =>
  expected.replace(/^Schema validation failed: /, "").replace(/^Expected:? /, "expected ")
