import type { Election, LeaderNote } from "@coterie/election"
import { assertKnown, refuseUnknown } from "@coterie/membership/internal/options"
import { Effect, type FileSystem, Layer, type Types } from "effect"

import { AgentFailed } from "./AgentFailed.ts"
import type { ApiServer } from "./api/ApiServer.ts"
import { commandLine, type Program } from "./commandLine/commandLine.ts"
import { runMain } from "./commandLine/runMain.ts"
import { configFromCode } from "./config/configFromCode.ts"
import type { ConfigInvalid } from "./config/ConfigInvalid.ts"
import type { ConfigSources, LoadedConfig } from "./config/loadConfig.ts"
import type { RuntimeConfig } from "./config/runtimeConfig.ts"
import type { ConfigInput } from "./config/sources/configInput.ts"
import type { Feature, Runtime, TypesOf } from "./Feature.ts"
import type { GivenTransports } from "./runtime/cluster/startCluster.ts"
import { type ConfigOf, type ConfigSchema, configSchema } from "./runtime/configSchema.ts"

/**
 * `makeAgent` returns this agent, which has the chosen features. Its configuration accepts only the keys of the runtime
 * and of those features.
 */
export interface CustomAgent<F> {
  /** Its features, in the order in which they start. */
  readonly features: ReadonlyArray<F>
  /** Checks a configuration that is given in code. Fails with `ConfigInvalid`. */
  configFrom(input: ConfigInput<ConfigSchema<F>>): Effect.Effect<ConfigOf<F>, ConfigInvalid>
  /** Reads a configuration from a file and the environment. Fails with `ConfigInvalid`. */
  loadConfig(sources: ConfigSources): Effect.Effect<LoadedConfig<ConfigOf<F>>, ConfigInvalid, FileSystem.FileSystem>
  /**
   * Runs the agent inside your program. `parts` replace what the configuration would choose. Fails with `AgentFailed`,
   * which names the key to change.
   */
  layer(
    config: ConfigOf<F>,
    parts?: GivenTransports & Types.UnionToIntersection<TypesOf<F>["parts"]>
  ): Layer.Layer<ApiServer | Runtime | TypesOf<F>["provides"], AgentFailed>
  /**
   * Runs the command line, with `agent` as the daemon, and then ends the process. It has the flags and exit codes of
   * `coterie`. Pass `{ name, description, version }` for `--help`, `version` and `status`.
   */
  main(program?: Program): void
}

/**
 * The services that a feature of the list needs and no earlier one provides. Whether there is an `Election` shows only
 * at the start.
 */
type Unmet<List, Provided = Election | LeaderNote | Runtime> = List extends readonly [infer First, ...infer Rest]
  ? Exclude<TypesOf<First>["needs"], Provided> | Unmet<Rest, Provided | TypesOf<First>["provides"]>
  : never

/** As the type of `this`, it stands in the first line of the compiler's error. */
type ServiceProblem<Missing> = [Missing] extends [never]
  ? unknown
  : ["no earlier feature provides this service", Missing]

/**
 * Makes an agent with these features. They start in this order, and each may use the services of those before it. A
 * missing service is a type error. Throws if two features claim the same name, key, kind of engine or election
 * strategy, or if `reloadable` has an unknown key.
 *
 * @example
 *   import { makeAgent } from "@coterie/node-agent/compose"
 *   import { drain } from "@coterie/node-agent/features/drain"
 *   import { groups } from "@coterie/node-agent/features/groups"
 *
 *   makeAgent([drain, groups]).main()
 */
export function makeAgent<const List extends ReadonlyArray<Feature>>(
  this: NoInfer<ServiceProblem<Unmet<List>>>,
  features: List
): CustomAgent<List[number]>
export function makeAgent(features: ReadonlyArray<Feature>): object {
  const twice = features.find(({ name }, index) => features.findIndex((other) => other.name === name) < index)
  if (twice !== undefined) throw new Error(`the feature ${twice.name} is listed twice`)
  const schema = configSchema(features)
  const partNames = ["heartbeatTransport", "swimTransport", ...features.flatMap(({ parts = [] }) => parts)]
  return {
    features,
    configFrom: (input: object) => configFromCode(schema, input),
    loadConfig: (sources: ConfigSources) =>
      Effect.flatMap(
        Effect.promise(() => import("./config/loadConfig.ts")),
        ({ readConfig }) => readConfig(schema, sources)
      ),
    layer: (config: RuntimeConfig, parts: GivenTransports = {}) =>
      Layer.unwrap(
        Effect.gen(function* () {
          yield* refuseUnknown("the agent's layer", partNames, parts)
          // Imported here, so that a command does not load the runtime.
          const [{ findUnreadSecret }, { agentLayer }] = yield* Effect.promise(() =>
            Promise.all([import("./config/files/namedFiles.ts"), import("./runtime/startAgent.ts")])
          )
          const key = findUnreadSecret(schema, config)?.join(".")
          if (key !== undefined) {
            const secret = key.replace(/^.*\.|_file$/g, "")
            return yield* new AgentFailed({ key, detail: `is read by loadConfig only; give ${secret} in code` })
          }
          return agentLayer(features, config, parts)
        })
      ),
    main: (program?: Program) => {
      assertKnown("main", ["name", "description", "version", "savesMemory"], program)
      runMain(commandLine(features, program), program)
    }
  }
}
