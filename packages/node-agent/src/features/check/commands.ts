import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"

import type { Feature } from "../../Feature.ts"
import { checkFlags } from "./flags.ts"

/** `coterie check` */
export const checkCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("check", checkFlags, (flags) =>
    Effect.flatMap(
      Effect.promise(() => import("./runCheck.ts")),
      ({ runCheck }) => runCheck(features, flags)
    )
  ).pipe(
    Command.withDescription(
      "Show a cluster's health, with the cause and remedy of each problem; changes nothing"
    )
  )

const code = Argument.String("code").pipe(
  Argument.withDescription("A finding's code, such as etcd.noSpace; or its prefix, such as etcd"),
  Argument.optional
)

/** `coterie explain` */
export const explainCommand = (features: ReadonlyArray<Feature>) =>
  Command.make("explain", { code }, ({ code }) =>
    Effect.flatMap(
      Effect.promise(() => import("./explain/runExplain.ts")),
      ({ runExplain }) => runExplain(features, Option.getOrUndefined(code))
    )
  ).pipe(Command.withDescription("Explain a finding and its remedy; without a code, list all codes"))
