/** Commands that need no running agent: to run one, to check what it is given, and to create tokens for its API. */
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"

import { type CliFailure, usageError } from "../cli/exit.ts"
import { withHelp } from "../cli/help/withHelp.ts"
import { environment } from "../cli/process/environment.ts"
import { keepDebuggerClosed } from "../cli/process/keepDebuggerClosed.ts"
import { saveMemoryIfWanted } from "../cli/process/SavesMemory.ts"
import { surviveHangUps } from "../cli/process/surviveHangUps.ts"
import type { ConfigSources } from "../config/loadConfig.ts"
import { roles } from "../core/roles.ts"
import type { Feature } from "../Feature.ts"

const fileFlags = {
  file: Argument.String("file").pipe(
    Argument.withDescription("YAML configuration; COTERIE_... variables override it"),
    Argument.optional
  ),
  config: Flag.String("config").pipe(
    Flag.withAlias("c"),
    Flag.withMetavar("FILE"),
    Flag.withDescription("The same as FILE"),
    Flag.optional
  )
}

const sourcesOf = ({
  config,
  file
}: Command.Command.Config.Infer<typeof fileFlags>): Effect.Effect<ConfigSources, CliFailure> =>
  Option.isSome(config) && Option.isSome(file)
    ? Effect.fail(usageError("give either FILE or -c FILE"))
    : Effect.succeed({ file: Option.getOrUndefined(Option.orElse(config, () => file)), environment })

const loadAgent = () => {
  keepDebuggerClosed()
  surviveHangUps()
  return import("../runtime/runAgent.ts")
}

/** `coterie agent` */
export const agentCommand = (features: ReadonlyArray<Feature>, version: string) =>
  Command.make("agent", fileFlags, (flags) =>
    Effect.flatMap(
      Effect.zip(sourcesOf(flags), Effect.andThen(saveMemoryIfWanted, Effect.promise(loadAgent))),
      ([sources, { runAgent }]) => runAgent(features, sources, version)
    )
  ).pipe(
    withHelp({
      description: "Run an agent; SIGTERM or SIGINT drains and stops it, and SIGHUP reloads it",
      uses: [],
      examples: { "coterie agent -c coterie.yaml": "Run the agent of this node" }
    })
  )

const configCommands = Effect.promise(() => import("./configCommands.ts"))

/** `coterie config` */
export const configCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("config").pipe(
    withHelp({
      description: "Check a configuration, show every value, or print its JSON Schema",
      uses: [],
      examples: {}
    }),
    Command.withSubcommands([
      Command.make("check", fileFlags, (flags) =>
        Effect.flatMap(Effect.zip(sourcesOf(flags), configCommands), ([sources, { checkConfig }]) =>
          checkConfig(features, sources)
        )
      ).pipe(
        withHelp({
          description: "List all errors in the configuration; exit code 9 if there are any",
          uses: ["json"],
          examples: {
            "coterie config check coterie.yaml": "Check a file before you restart or reload its agent"
          }
        })
      ),
      Command.make("show", fileFlags, (flags) =>
        Effect.flatMap(Effect.zip(sourcesOf(flags), configCommands), ([sources, { showConfig }]) =>
          showConfig(features, sources)
        )
      ).pipe(
        withHelp({
          description: "Print every value and where it comes from; secrets are ***",
          uses: ["json", "no-color"],
          examples: { "coterie config show coterie.yaml": "Show all values, with the defaults" }
        })
      ),
      Command.make("schema", {}, () => Effect.flatMap(configCommands, ({ showSchema }) => showSchema(features))).pipe(
        withHelp({
          description: "Print the JSON Schema of the configuration, for editors",
          uses: [],
          examples: { "coterie config schema > coterie.schema.json": "Write the schema for your editor" }
        })
      )
    ])
  )

/** `coterie token` */
export const token = Command.make("token").pipe(
  withHelp({
    description: "Create tokens for callers on other machines",
    uses: [],
    examples: {}
  }),
  Command.withSubcommands([
    Command.make(
      "create",
      {
        name: Argument.String("name").pipe(
          Argument.withDescription("Name of the token's holder, as shown in the audit log")
        ),
        role: Flag.Literals("role", roles).pipe(
          Flag.withDescription(
            "probe: read the leader and metrics; viewer: read everything; operator: also make changes"
          )
        ),
        file: Flag.String("file").pipe(
          Flag.withMetavar("FILE"),
          Flag.withDescription("Add its hash to this file, the agents' api.tokens_file"),
          Flag.optional
        )
      },
      ({ file, ...holder }) =>
        Effect.flatMap(
          Effect.promise(() => import("../cli/token.ts")),
          ({ createToken }) => createToken(holder, file)
        )
    ).pipe(
      withHelp({
        description: "Print a new token without contacting an agent",
        uses: ["json"],
        examples: {
          "coterie token create alice --role operator --file tokens":
            "Create a token that may make changes, and add its hash to the file"
        }
      })
    )
  ])
)
