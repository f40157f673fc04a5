import { Effect } from "effect"
import { Command } from "effect/cli"

import type { Feature } from "../../Feature.ts"
import { checkFlags, initFlags, joinFlags } from "./flags.ts"

/** `coterie check` */
export const checkCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("check", checkFlags, (flags) =>
    Effect.flatMap(
      Effect.promise(() => import("./check/runCheck.ts")),
      ({ runCheck }) => runCheck(features, flags)
    )
  ).pipe(
    Command.withDescription(
      "Show a cluster's health, with the cause and remedy of each problem; changes nothing"
    )
  )

/** `coterie init` */
export const initCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("init", initFlags, (flags) =>
    Effect.flatMap(
      Effect.promise(() => import("./init/runInit.ts")),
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
      Effect.promise(() => import("./join/runJoin.ts")),
      ({ runJoin }) => runJoin(features, flags)
    )
  ).pipe(Command.withDescription("Write the configuration of an agent that joins a running cluster"))
