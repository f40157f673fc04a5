import { Effect, Option } from "effect"
import { Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { directFlags } from "../../cli/options.ts"
import type { Feature } from "../../Feature.ts"
import { initFlags, joinFlags } from "./flags.ts"

/** `coterie init` */
export const initCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("init", initFlags, (flags) =>
    Effect.gen(function* () {
      if (Option.isNone(flags.platform))
        return yield* (yield* Effect.promise(() => import("./runInit.ts"))).runInit(features, flags)
      return yield* (yield* Effect.promise(() => import("./runPlatformInit.ts"))).runPlatformInit(features, flags)
    })
  ).pipe(
    withHelp({
      description:
        "Write an agent's configuration for each member of an engine, or each machine of a new platform; overwrites nothing",
      uses: directFlags,
      examples: {
        "coterie init 10.0.0.1:2379": "Write the files for an etcd cluster",
        "coterie init valkey://10.0.0.1:6379 --cluster cache --folder /etc/coterie":
          "Choose the name and the directory",
        "coterie init --platform etcd --node n1=10.0.0.1 --node n2=10.0.0.2 --node n3=10.0.0.3":
          "Write the files for three empty machines"
      }
    })
  )

/** `coterie join` */
export const joinCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("join", joinFlags, (flags) =>
    Effect.flatMap(
      Effect.promise(() => import("./runJoin.ts")),
      ({ runJoin }) => runJoin(features, flags)
    )
  ).pipe(
    withHelp({
      description: "Write the configuration of an agent that joins a running cluster",
      uses: ["json"],
      examples: {
        "coterie join n4 cluster=prod --peer n1=10.0.0.1:7481 --peer n4=10.0.0.4:7481":
          "Write the file of agent n4; coterie replace prints the whole command for you",
        "coterie join n4 --like n1/coterie.yaml --host 10.0.0.4 --tls":
          "Write the directory of a further machine of a platform"
      }
    })
  )
