/** The settings of a client's startup message. */
import { assert, beforeAll, describe, it } from "@effect/vitest"

import { agentConfig, startAgent } from "./AgentProcess.ts"
import { refusal, rowsOf, type RunningConsole, startConsole } from "./SqlConsole.ts"

let listener: RunningConsole

describe("the SQL console", { timeout: 180_000 }, () => {
  beforeAll(async () => {
    listener = await startConsole((await startAgent(agentConfig("n1"))).url)
  }, 180_000)

  it("returns to the settings of a connection's start, however a pool resets it", () =>
    listener.connected(
      async (pooled) => {
        const settings = `SELECT current_setting('coterie.read_consistency'), current_setting('TimeZone'),
          current_setting('application_name'), (SELECT source FROM pg_settings WHERE name = 'TimeZone')`
        for (const reset of [
          "RESET ALL",
          "DISCARD ALL",
          "SET SESSION AUTHORIZATION DEFAULT;RESET ALL;CLOSE ALL;UNLISTEN *;SELECT pg_advisory_unlock_all();DISCARD SEQUENCES;DISCARD TEMP",
          "RESET application_name; SET TIME ZONE LOCAL; SET coterie.read_consistency TO DEFAULT"
        ]) {
          await pooled.query(
            "SET coterie.read_consistency = eventual; SET TimeZone = 'UTC'; SET application_name = other"
          )
          await pooled.query(reset)
          assert.deepStrictEqual(
            await rowsOf(pooled, settings),
            [["strong", "Asia/Tokyo", "it's; a \\pool", "client"]],
            reset
          )
        }
        assert.strictEqual((await refusal(pooled.query("CREATE TABLE mine (id int)"))).code, "42501")
      },
      {
        options: "-c coterie.read_consistency=strong -c TimeZone=Asia/Tokyo",
        application_name: "it's; a \\pool"
      }
    ))

  it("refuses a connection whose settings are invalid or need privileges", async () => {
    for (const [options, code] of [
      ["-c TimeZone=Mars", "22023"],
      ["-c role=coterie", "42501"]
    ] as const)
      assert.strictEqual((await refusal(listener.connected(async () => undefined, { options }))).code, code)
  })
})
