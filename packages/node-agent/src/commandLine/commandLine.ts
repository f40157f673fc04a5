import { Command } from "effect/cli"

import { Version } from "../cli/help/withHelp.ts"
import { globalOptions } from "../cli/options.ts"
import type { StopSignal } from "../cli/StopSignal.ts"
import type { Feature } from "../Feature.ts"
import { leaderCommand, whyCommand, whyLeaderCommand } from "../runtime/election/commands.ts"
import { eventsCommand } from "../runtime/events/commands.ts"
import { reloadCommand } from "../runtime/reload/commands.ts"
import { statusCommand } from "../runtime/status/commands.ts"
import { version as ownVersion } from "../version.ts"
import { agentCommand, configCommand, token } from "./commands.ts"
import { completionCommand, helpCommand, versionCommand } from "./help/commands.ts"

/** How `--help`, `version`, `status`, messages and the completions present the program, and how it runs. */
export interface Program {
  readonly name?: string
  readonly description?: string
  /** Default: the version of `@coterie/node-agent`. */
  readonly version?: string
  /**
   * Sets V8's flags as `coterie` does: the daemon needs less memory, but code that computes can be several times
   * slower. Default false.
   */
  readonly savesMemory?: boolean
}

/** The headings of `--help`, each with the names of its commands. */
export type CommandsByTask = Readonly<Record<string, ReadonlyArray<string>>>

/** The root command for these features. Throws if a feature adds subcommands to a command that does not exist. */
export const commandLine = (
  features: ReadonlyArray<Feature>,
  {
    name: program = "coterie",
    description = program === "coterie"
      ? "Keeps the leaders, slots and shards of a cluster well placed, and shows why"
      : `Runs the agent ${program}, and shows its state`,
    version = ownVersion
  }: Program = {},
  byTask: CommandsByTask = {}
) => {
  const self = (): Command.Command.Any => root
  const about = [helpCommand(self), versionCommand(program, version), completionCommand(self, features)]
  const first = [
    agentCommand(features, version),
    statusCommand(features),
    eventsCommand(features),
    leaderCommand,
    whyCommand
  ]
  const all: ReadonlyArray<Feature> = [
    { name: "runtime", commands: first, subcommands: { why: [whyLeaderCommand] } },
    ...features,
    { name: "runtime", commands: [token, configCommand(features), reloadCommand] }
  ]
  const byName = new Map(
    all
      .flatMap((feature) => [...(feature.commands ?? []), ...(feature.commandsFor?.(features) ?? [])])
      .map((command) => [command.name, command])
  )
  // They come last in the help, but a feature's own command of that name wins.
  for (const command of about) if (!byName.has(command.name)) byName.set(command.name, command)
  for (const { name, subcommands = {} } of features) {
    const parent = Object.keys(subcommands).find((command) => !byName.has(command))
    if (parent !== undefined)
      throw new Error(`the feature ${name} adds subcommands to "${parent}", but no feature has that command`)
  }
  const commands = [...byName.values()].map((command) =>
    withChildren(
      command,
      all.flatMap(({ subcommands }) => subcommands?.[command.name] ?? [])
    )
  )
  const root = Command.make(program).pipe(
    Command.withDescription(description),
    Command.annotate(Version, version),
    Command.withSubcommands(grouped(commands, byTask)),
    Command.withGlobalFlags(globalOptions)
  )
  return root
}

/** A command as the root sees it: it may fail in any way, and needs what `runMain` provides. */
type Runnable = Command.Command<string, never, object, unknown, StopSignal>

/** A command that belongs to no task stays outside the groups. */
const grouped = (commands: ReadonlyArray<Runnable>, byTask: CommandsByTask) => {
  const listed = new Set(Object.values(byTask).flat())
  return [
    ...commands.filter(({ name }) => !listed.has(name)),
    ...Object.entries(byTask).map(([group, names]) => ({
      group,
      commands: names.flatMap((name) => commands.filter((command) => command.name === name))
    }))
  ]
}

const withChildren = (command: Command.Command.Any, children: ReadonlyArray<Command.Command.Any>): Runnable => {
  const own = command.subcommands.flatMap(({ commands }) => commands)
  if (children.length === 0) return command
  return Command.withSubcommands(command as Runnable, [...own, ...children] as Array<Runnable>)
}
