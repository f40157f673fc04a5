import { Console, Effect } from "effect"
import { expect, it } from "vitest"

import { plainLogger } from "../../../src/features/lead/plainLogger.ts"

it("prints a log entry and its fields as one message of the command", () => {
  const lines: Array<string> = []
  Effect.logWarning("the store is down", { reason: "refused", waitMillis: 5 }).pipe(
    Effect.provide(plainLogger),
    Effect.provideService(Console.Console, { ...globalThis.console, error: (line) => void lines.push(line) }),
    Effect.runSync
  )
  expect(lines).toEqual(["coterie: the store is down; reason: refused; waitMillis: 5"])
})
