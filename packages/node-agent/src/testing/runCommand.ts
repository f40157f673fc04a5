/** Runs an agent's command line inside the test's process. */
import { format } from "node:util"

import * as NodeServices from "@effect/platform-node/NodeServices"
import { Console, Effect } from "effect"
import { TerminalCapabilities } from "effect/cli"
import type { HttpClient } from "effect/http"

import { GivenClient } from "../cli/client/httpClient.ts"
import { StopSignal } from "../cli/StopSignal.ts"
import { commandLine } from "../commandLine/commandLine.ts"
import { runCommandLine } from "../commandLine/runCommandLine.ts"
import type { Feature } from "../Feature.ts"

const into =
  (lines: Array<string>) =>
  (...words: ReadonlyArray<unknown>) =>
    void lines.push(format(...words))

const noSignal = { claim: Effect.succeed(Effect.never), endWithin: () => Effect.void }
const noTerminal = { canAnimate: false, canColor: false, canPrompt: false }

export const runCommand = Effect.fnUntraced(function* (
  features: ReadonlyArray<Feature>,
  client: HttpClient.HttpClient,
  args: ReadonlyArray<string>
) {
  const out: Array<string> = []
  const errors: Array<string> = []
  const printing = { log: into(out), info: into(out), warn: into(errors), error: into(errors) }
  const exitCode = yield* runCommandLine(commandLine(features), args).pipe(
    Effect.provide(NodeServices.layer),
    Effect.provideService(Console.Console, { ...console, ...printing }),
    Effect.provideService(GivenClient, client),
    Effect.provideService(StopSignal, noSignal),
    Effect.provideService(TerminalCapabilities.TerminalCapabilities, noTerminal)
  )
  return { exitCode, stdout: out.join("\n"), stderr: errors.join("\n") }
})
