import * as NodeServices from "@effect/platform-node/NodeServices"
import { Console, Effect } from "effect"

import { StopSignal } from "../../src/cli/StopSignal.ts"
import { runCommandLine } from "../../src/commandLine/runCommandLine.ts"
import { coterie } from "../../src/main.ts"

/** Runs a command line in this process, as the program would. Quotes keep words together. */
export const callProgram = async (line: string, root = coterie) => {
  const out: Array<string> = []
  const err: Array<string> = []
  const args = line.match(/"[^"]*"|'[^']*'|\S+/g)?.map((word) => word.replace(/^["'](.*)["']$/, "$1")) ?? []
  const code = await runCommandLine(root, args).pipe(
    Effect.provideService(Console.Console, {
      ...globalThis.console,
      log: (text: string) => void out.push(text),
      error: (text: string) => void err.push(text)
    }),
    Effect.provideService(StopSignal, { claim: Effect.succeed(Effect.never), endWithin: () => Effect.void }),
    Effect.provide(NodeServices.layer),
    Effect.runPromise
  )
  return { code, out: out.join("\n"), err: err.join("\n") }
}
