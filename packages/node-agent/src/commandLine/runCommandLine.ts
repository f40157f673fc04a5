/** Runs a command line: arguments in, output and exit code out. */
import { Cause, Console, Context, Effect, Exit, Option, Predicate, Runtime } from "effect"
import { CliConfig, CliError, CliOutput, Command, CommandSpec } from "effect/cli"

import { CliFailure, exitCode } from "../cli/exit.ts"
import { Version } from "../cli/help/withHelp.ts"
import { builtIns } from "../cli/options.ts"
import { printable } from "../cli/print/table.ts"
import { missingCommands } from "../core/missingCommands.ts"
import { builtInCommands, withProgramName } from "../core/programName.ts"
import { ProgramName } from "../version.ts"
import type { commandLine } from "./commandLine.ts"
import { printHelp } from "./help/commands.ts"
import { specAt } from "./help/commandSpecs.ts"

type Root = ReturnType<typeof commandLine>

/** Gives the exit code. A failure is reported once, here: on the standard error output, and with `--json` as JSON too. */
export const runCommandLine = Effect.fnUntraced(function* (root: Root, args: ReadonlyArray<string>) {
  const console = yield* Console.Console
  let hasPrinted = false as boolean
  const noteMissing = makeNotes(root, (note) => console.error(note))
  const named = (word: unknown) => (Predicate.isString(word) ? withProgramName(word, root.name) : word)
  const printsUsersData = wantsJson(args) || printsData(root, args)
  const own: Partial<Console.Console> = {
    log: (...words: ReadonlyArray<unknown>) => {
      hasPrinted = true
      console.log(...(printsUsersData ? words : words.map(named)))
      noteMissing(words)
    },
    error: (...words: ReadonlyArray<unknown>) => {
      console.error(...words.map(named))
      noteMissing(words)
    }
  }
  const version = Context.getUnsafe(root.annotations, Version)
  const exit = yield* Command.runWith(root, { version })(joinDurations(root, args)).pipe(
    Effect.provideService(
      Console.Console,
      new Proxy(console, {
        get: (all, name): unknown => Reflect.get(Object.hasOwn(own, name) ? own : all, name)
      })
    ),
    Effect.provideService(ProgramName, root.name),
    Effect.provideService(CliOutput.Presenter, presenterOf(root)),
    Effect.provideService(CliConfig.CliConfig, { builtIns }),
    Effect.exit
  )
  if (Exit.isSuccess(exit)) return exitCode.ok
  const { code, text } = yield* outcomeOf(root, exit.cause)
  if (text === "") return code
  const message = withProgramName(withoutPasswords(text, args), root.name)
  // A configuration has a line for each problem: each begins like the others.
  yield* Console.error(message.replace(/^/gm, () => `${root.name}: `))
  noteMissing([text])
  if (wantsJson(args) && !hasPrinted)
    yield* Console.log(JSON.stringify({ schema: "error/v1", exitCode: code, message }))
  return code
})

/** These print rows, keys, settings or reasons that users have written. */
const dataCommands: ReadonlySet<string> = new Set(["config", "entities", "entity", "events", "sql"])

/** Data must stay as it is, and a feature's own command may print some too. */
const printsData = (root: Root, args: ReadonlyArray<string>): boolean => {
  const names = new Set(root.subcommands.flatMap(({ commands }) => commands.map(({ name }) => name)))
  const command = args.find((word) => names.has(word))
  return command !== undefined && (dataCommands.has(command) || !builtInCommands.has(command))
}

/**
 * Makes a function that reads what was printed. It prints one note for each recommended command that this program
 * lacks.
 */
const makeNotes = (root: Root, print: (note: string) => void) => {
  const noted = new Set<string>()
  const has = (command: string) =>
    Option.isSome(CommandSpec.resolve(root, [root.name, ...command.split(" ")], { builtIns }))
  return (words: ReadonlyArray<unknown>): void => {
    for (const sentence of missingCommands(words.filter(Predicate.isString).join(" "), has)) {
      if (!noted.has(sentence)) print(`note: ${sentence}`)
      noted.add(sentence)
    }
  }
}

const presenterOf = (root: Root): CliOutput.Presenter => ({
  present: (event) => {
    if (event._tag === "Help") return printHelp(root, event.commandPath)
    return event._tag === "Version" ? CliOutput.defaultPresenter.present(event) : Effect.void
  }
})

/** `text` is empty if there is nothing more to say. */
const outcomeOf = Effect.fnUntraced(function* (root: Root, cause: Cause.Cause<unknown>) {
  if (Cause.hasInterruptsOnly(cause)) return { code: exitCode.interrupted, text: "" }
  const error = Cause.squash(cause)
  if (error instanceof CliError.ShowHelp) {
    if (error.errors.length === 0) return { code: exitCode.ok, text: "" }
    const { describeMistakes } = yield* Effect.promise(() => import("./help/describeMistake.ts"))
    const mistakes = describeMistakes(specAt(root, error.commandPath), error.errors).map(printable)
    return {
      code: exitCode.usage,
      text: [...mistakes, `see ${error.commandPath.join(" ")} --help`].join("\n")
    }
  }
  if (error instanceof CliFailure && error.detail === "") return { code: error.code, text: "" }
  const text = Cause.hasDies(cause) || !(error instanceof Error) ? Cause.pretty(cause) : error.message
  return { code: Runtime.getErrorExitCode(error), text }
})

/** The password of a URL, in its credentials or as a parameter. */
const passwordInUrl = /(?<=\/\/[^:/]*):.+@|password=[^&]+/gi

/** A message may quote an argument, such as a URL that was given in the wrong place. */
const withoutPasswords = (message: string, args: ReadonlyArray<string>): string =>
  args
    .flatMap((argument) => argument.match(passwordInUrl) ?? [])
    .flatMap((found) => [found, JSON.stringify(found).slice(1, -1)])
    .reduce((rest, found) => rest.replaceAll(found, found.startsWith(":") ? ":***@" : "password=***"), message)

/** What follows `--` belongs to the user's own command. */
const ownWords = (args: ReadonlyArray<string>): ReadonlyArray<string> =>
  args.includes("--") ? args.slice(0, args.indexOf("--")) : args

/** The parser gives no flag's value once it has found a mistake. */
const wantsJson = (args: ReadonlyArray<string>): boolean =>
  ownWords(args).some(
    (word, index) =>
      /^--json(=(true|yes|on|1|y))?$/.test(word) &&
      !(word === "--json" && /^(false|no|off|0|n)$/.test(args[index + 1] ?? ""))
  )

const isDuration = (word = ""): boolean => /^\d+(\.\d+)?(ms|s|m|h|d)$/.test(word)

/** The parser takes an optional value only after `=`. This turns `--watch 5s` into `--watch=5s`. */
const joinDurations = (root: Root, args: ReadonlyArray<string>): ReadonlyArray<string> => {
  const own = ownWords(args)
  if (!own.some(isDuration)) return args
  let spec = specAt(root, [root.name])
  const words: Array<string> = []
  for (const word of own) {
    const takesIt = spec.flags.some(
      ({ aliases, metavar, name, optionalValue }) =>
        optionalValue !== undefined &&
        metavar === "DURATION" &&
        [`--${name}`, ...aliases.map((letter) => `-${letter}`)].includes(words.at(-1) ?? "")
    )
    words.push(takesIt && isDuration(word) ? `${words.pop()}=${word}` : word)
    if (spec.subcommands.some(({ name }) => name === word)) spec = specAt(root, [...spec.path, word])
  }
  return [...words, ...args.slice(own.length)]
}
