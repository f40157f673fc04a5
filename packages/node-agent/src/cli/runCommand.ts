/** How commands that ask a running agent are run. */
import { type Duration, Effect, Option } from "effect"
import { Flag } from "effect/cli"
import type { HttpClient } from "effect/http"

import { durationBetween } from "../config/configValues.ts"
import { onOff } from "./onOff.ts"

/** Runs a command that asks a running agent, out of a module that is loaded for it. */
export const asking = <Module, A, E, R>(
  load: () => Promise<Module>,
  run: (module: Module) => Effect.Effect<A, E, R | HttpClient.HttpClient>
) =>
  Effect.gen(function* () {
    const [{ httpClient }, module] = yield* Effect.promise(() =>
      Promise.all([import("./client/httpClient.ts"), load()])
    )
    return yield* Effect.provide(run(module), httpClient)
  })

/** Has a command print again and again; only for commands that change nothing. */
export const watch = Flag.String("watch").pipe(
  Flag.withAlias("w"),
  Flag.withMetavar("DURATION"),
  Flag.withOptionalValue("2s"),
  Flag.withDescription("Refresh every 2s until Ctrl-C; --watch 10s sets another interval"),
  Flag.withSchema(durationBetween("100ms", "1h")),
  Flag.optional
)

/** Waives the refusal of a step that depends on an unread fact. */
export const acceptUnchecked = onOff(
  "accept-unchecked",
  "Go ahead even if Coterie could not read a fact on which the step depends"
)

/** Has a command print the limits of the diagnosis too. */
export const verbose = onOff("verbose", "Also print the details, and list what Coterie never checks")

/** Shows something once, or again and again. */
export const showing = <Module, A, E, R>(
  every: Option.Option<Duration.Duration>,
  load: () => Promise<Module>,
  show: (module: Module) => Effect.Effect<A, E, R | HttpClient.HttpClient>
) =>
  Option.isNone(every)
    ? asking(load, show)
    : Effect.flatMap(
        Effect.promise(() => import("./print/printAgain.ts")),
        ({ printAgain }) => printAgain(asking(load, show), every.value)
      )

const limitDefault = 100

/** How many of the latest to show. */
export const limitFlag = (of: string) =>
  Flag.Int("limit").pipe(
    Flag.withAlias("n"),
    Flag.withDescription(`Maximum number of ${of}, 1 to 1000 (default ${limitDefault})`),
    Flag.withDefault(limitDefault),
    Flag.filter(
      (count) => count >= 1 && count <= 1000,
      (count) => `expected 1 to 1000, got ${count}`
    )
  )
