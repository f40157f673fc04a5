import { CommandError } from "@coterie/tools-trials/harness/CommandError"
import { assert, describe, it } from "vitest"

import { deployBenchmark } from "../../src/deploy/deployBenchmark.ts"

describe("deployBenchmark", () => {
  it.each([
    [{ scenarios: ["kil"], systems: [] }, /^--scenario takes rolling-restart, kill, rest, not "kil"$/],
    [{ scenarios: [], systems: ["akka"] }, /^--system takes standbys, no-state, effect, not "akka"$/]
  ])("refuses an unknown name before it starts anything: %o", (options, message) => {
    assert.throws(() => void deployBenchmark({ ...options, seconds: 1 }, () => {}), CommandError, message)
  })
})
