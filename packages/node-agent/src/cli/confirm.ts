import { createInterface } from "node:readline/promises"

import { Effect } from "effect"

import { refusedError, usageError } from "./exit.ts"

/** Asks at the terminal whether to go ahead, and fails unless the operator agrees. */
export const confirm = Effect.gen(function* () {
  if (!process.stdin.isTTY) return yield* usageError("nothing was changed; add --yes to go ahead without a terminal")
  const response = yield* Effect.acquireUseRelease(
    Effect.sync(() => createInterface({ input: process.stdin, output: process.stderr })),
    // Ctrl-C and Ctrl-D reject.
    (terminal) => Effect.promise((signal) => terminal.question("Go ahead? [y/N] ", { signal }).catch(() => "")),
    (terminal) => Effect.sync(() => terminal.close())
  )
  if (!/^y(es)?$/i.test(response.trim())) return yield* refusedError("nothing was changed")
})
