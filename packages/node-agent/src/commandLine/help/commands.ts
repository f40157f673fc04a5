/** The commands about the program itself. */
import { nearestWord } from "@coterie/membership/internal/core/nearestWord"
import { Console, Effect, Schema } from "effect"
import { Argument, Command, type Completions } from "effect/cli"

import { usageError } from "../../cli/exit.ts"
import { withHelp } from "../../cli/help/withHelp.ts"
import { printReport } from "../../cli/print/output.ts"
import type { Feature } from "../../Feature.ts"
import { Values } from "../../runtime/Values.ts"

/** The root command. It is made after these commands, which are part of it. */
type Root = () => Command.Command.Any

/** Prints the help of the command at this path, which begins with the program's name. */
export const printHelp = (root: Command.Command.Any, path: ReadonlyArray<string>): Effect.Effect<void> =>
  Effect.flatMap(
    Effect.promise(() => import("./helpPage.ts")),
    ({ helpText }) => Console.log(helpText(root, path))
  )

const subcommandsOf = ({ subcommands }: Command.Command.Any) => subcommands.flatMap(({ commands }) => commands)

const listedNames = (command: Command.Command.Any) =>
  subcommandsOf(command).flatMap(({ name, unlisted }) => (unlisted ? [] : name))

const showHelp = Effect.fnUntraced(function* (root: Command.Command.Any, names: ReadonlyArray<string>) {
  const path = [root.name]
  let command = root
  for (const name of names) {
    const next = subcommandsOf(command).find((child) => child.name === name || child.alias === name)
    const parent = path.join(" ")
    if (next === undefined) {
      const meant = nearestWord(name, listedNames(command))
      const advice = meant === undefined ? `see ${parent} --help` : `did you mean ${meant}?`
      return yield* usageError(`${parent} has no command ${JSON.stringify(name)}; ${advice}`)
    }
    path.push(next.name)
    command = next
  }
  return yield* printHelp(root, path)
})

/** `coterie help` */
export const helpCommand = (root: Root) =>
  Command.make(
    "help",
    {
      names: Argument.String("command").pipe(
        Argument.withDescription("A command and its subcommand; without it, list all commands"),
        Argument.annotate(Values, async () => listedNames(root())),
        Argument.atLeast(0)
      )
    },
    ({ names }) => showHelp(root(), names)
  ).pipe(
    withHelp({
      description: "Show the examples and flags of a command",
      uses: [],
      examples: { "coterie help config check": "Show the help of config check" }
    })
  )

const VersionReport = Schema.Struct({ schema: Schema.Literal("version/v1"), version: Schema.String })

/** `coterie version` */
export const versionCommand = (program: string, version: string) =>
  Command.make("version", {}, () =>
    printReport(VersionReport, { schema: "version/v1", version }, () => [`${program} v${version}`])
  ).pipe(
    withHelp({
      description: "Print the version of this program",
      uses: ["json"],
      examples: { "coterie version --json": "Print it for a script" }
    })
  )

const printCompletions = (root: Root, features: ReadonlyArray<Feature>, shell: Completions.Shell) =>
  Effect.promise(async () =>
    (await import("./completionScript.ts")).completionScript({ root: root(), features, shell })
  ).pipe(Effect.flatMap(Console.log))

const shells = ["bash", "zsh", "fish", "powershell"] as const

/** `coterie completion` */
export const completionCommand = (root: Root, features: ReadonlyArray<Feature>) =>
  Command.make(
    "completion",
    {
      shell: Argument.Literals("shell", shells).pipe(Argument.withDescription("bash, zsh, fish or powershell"))
    },
    ({ shell }) => printCompletions(root, features, shell)
  ).pipe(
    withHelp({
      description: "Print the completion script for a shell",
      uses: [],
      examples: {
        "source <(coterie completion bash)": "Add this line to ~/.bashrc",
        "source <(coterie completion zsh)": "Add this line to ~/.zshrc, after compinit",
        "coterie completion fish > ~/.config/fish/completions/coterie.fish": "For fish, run this once"
      }
    })
  )
