/** Commands that need no running agent: to run one, and to check what it is given. */
import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"

import type { ConfigSources } from "../config/loadConfig.ts"
import type { Feature } from "../Feature.ts"
import { environment } from "./process/environment.ts"
import { keepDebuggerClosed } from "./process/keepDebuggerClosed.ts"
import { keepMemorySmall } from "./process/keepMemorySmall.ts"
import { surviveHangUps } from "./process/surviveHangUps.ts"

const file = Flag.String("config").pipe(
  Flag.withAlias("c"),
  Flag.withMetavar("FILE"),
  Flag.withDescription("YAML configuration; COTERIE_... variables override it"),
  Flag.optional
)

const sources = ({ config }: { readonly config: Option.Option<string> }): ConfigSources => ({
  file: Option.getOrUndefined(config),
  environment
})

const loadAgent = () => {
  keepDebuggerClosed()
  keepMemorySmall()
  surviveHangUps()
  return import("../runtime/runAgent.ts")
}

/** `coterie agent` */
export const agentCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("agent", { config: file }, (flags) =>
    Effect.flatMap(Effect.promise(loadAgent), ({ runAgent }) => runAgent(features, sources(flags)))
  ).pipe(
    Command.withDescription("Run an agent; SIGTERM or SIGINT drains and stops it, and SIGHUP reloads it")
  )

const configCommands = Effect.promise(() => import("./configCommands.ts"))

/** `coterie config` */
export const configCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("config").pipe(
    Command.withDescription("Check a configuration, show every value, or print its JSON Schema"),
    Command.withSubcommands([
      Command.make("check", { config: file }, (flags) =>
        Effect.flatMap(configCommands, ({ checkConfig }) => checkConfig(features, sources(flags)))
      ).pipe(Command.withDescription("List all errors in the configuration; exit code 9 if there are any")),
      Command.make("show", { config: file }, (flags) =>
        Effect.flatMap(configCommands, ({ showConfig }) => showConfig(features, sources(flags)))
      ).pipe(Command.withDescription("Print every value and where it comes from; secrets are ***")),
      Command.make("schema", {}, () =>
        Effect.flatMap(configCommands, ({ showSchema }) => showSchema(features))
      ).pipe(Command.withDescription("Print the JSON Schema of the configuration, for editors"))
    ])
  )
