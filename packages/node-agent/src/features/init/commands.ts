import { Effect } from "effect"
import { Command } from "effect/cli"

import type { Feature } from "../../Feature.ts"
import { initFlags, joinFlags } from "./flags.ts"

/** `coterie init` */
export const initCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("init", initFlags, (flags) =>
    Effect.flatMap(
      Effect.promise(() => import("./runInit.ts")),
      ({ runInit }) => runInit(features, flags)
    )
  ).pipe(
    Command.withDescription(
      "Write a configuration for each member of an engine, and a key file; overwrites nothing"
    )
  )

/** `coterie join` */
export const joinCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("join", joinFlags, (flags) =>
    Effect.flatMap(
      Effect.promise(() => import("./runJoin.ts")),
      ({ runJoin }) => runJoin(features, flags)
    )
  ).pipe(Command.withDescription("Write the configuration of an agent that joins a running cluster"))
