import { assert, describe, it } from "@effect/vitest"

import { readTrialCommand } from "../../src/valkey/readTrialCommand.ts"
import { scenarios } from "../../src/valkey/scenarios.ts"

const read = (line: string) => readTrialCommand(line.split(" "))

describe("the command line of trial:valkey", () => {
  it("runs every scenario but chaos on Valkey by default", () => {
    assert.deepStrictEqual(readTrialCommand([]), {
      server: "valkey",
      json: false,
      trial: { _tag: "Balance", scenarios }
    })
  })

  it("takes one seed or a range", () => {
    assert.deepStrictEqual(read("--scenario chaos --seed 7").trial.seeds, [7])
    assert.deepStrictEqual(read("--scenario chaos --seed 3-5 --server redis"), {
      server: "redis",
      json: false,
      trial: { _tag: "Chaos", seeds: [3, 4, 5], jobs: 1 }
    })
  })

  it.each([
    ["--server dragonfly", "--server is valkey or redis"],
    ["--scenario chaos --seed 5-3", "a range such as 1-20"],
    ["--scenario chaos --seed many", "--seed is a whole number"],
    ["--seed 1", "--seed needs --scenario chaos"],
    ["--scenario chaos --scenario other", "chaos runs alone"],
    ["--scenario other", 'no scenario "other"']
  ])("refuses %s", (line, message) => {
    assert.throws(() => read(line), message)
  })
})
