import { assert, it } from "@effect/vitest"
import { Cause, Context, Effect, References } from "effect"

import { ApiServer } from "../../../src/api/ApiServer.ts"
import { Health } from "../../../src/Health.ts"
import { stalled } from "../../../src/runtime/status/core/rules.ts"
import { makeSwimFleet } from "../../swimFleet.ts"

it.live("a status of failed says why", () =>
  Effect.gen(function* () {
    const agent = yield* (yield* makeSwimFleet)("n1", {
      membership: { mode: "swim", plaintext: true },
      election: { strategy: "none" }
    })
    yield* Context.get(agent, Health).noteDeadLoop(Cause.die("bug"))
    const { problems, status } = yield* Effect.promise(
      async () =>
        (await fetch(`${Context.get(agent, ApiServer).url}/v1/status`)).json() as Promise<{
          problems: Array<string>
          status: string
        }>
    )
    assert.strictEqual(status, "failed")
    assert.match(problems[0], /^a loop of this agent died/)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)

it("each check that fails has a sentence of its own", () => {
  const checks = ["event-loop", "loop.swim", "loop.heartbeat"].map((name) => ({
    name,
    ok: name.endsWith("beat")
  }))
  assert.match(
    stalled
      .find(checks)
      .map(({ summary }) => summary)
      .join("\n"),
    /^this agent did not run for 5 s.*\nthe swim loop .*$/
  )
})
