import { assert, describe, it } from "vitest"

import { checkAgents, isDrainedByCommands } from "../../../src/system/promises/agents.ts"

const command = (line: string, exitCode?: number) => ({ line, at: 10, exitCode, output: "" })

describe("the promises about agents", () => {
  it.each([
    ["advise", [command("status", 0)], [20], ["unaskedMove"]],
    ["advise", [command("drain a", 0)], [20], []],
    ["act", [], [20], []],
    ["act", [], [20, 30], ["unaskedMove"]],
    ["act", [command("status", 1)], [], ["commandFailed"]]
  ] as const)("judge the mode %s with commands %j and transfers at %j", (mode, commands, transfers, rules) => {
    const violations = checkAgents({ mode, commands, transfers, elections: 0 }, Infinity)
    assert.deepStrictEqual<unknown>(
      violations.map(({ rule }) => rule),
      rules
    )
  })

  it("expect a drain only if every command about the node had a clear result", () => {
    assert.isTrue(isDrainedByCommands([command("drain a", 0), command("undrain a", 5)], "a"))
    assert.isFalse(isDrainedByCommands([command("drain a", 0), command("undrain a", 0)], "a"))
    assert.isUndefined(isDrainedByCommands([command("undrain a", 6), command("drain a", 0)], "a"))
  })
})
