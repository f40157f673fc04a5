import { requireEngine } from "@coterie/tools-engines"
import { assert, describe, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"

import { bundleAgent } from "../../src/harness/bundleAgent.ts"
import { waitUntil } from "../../src/harness/waiting.ts"
import { withCoterie } from "../../src/restart/rounds.ts"
import { scenarios } from "../../src/restart/scenarios.ts"
import { type Site, startSite } from "../../src/restart/Site.ts"

class Shared extends Context.Service<Shared, Site>()("@coterie/tools-trials/test/restart/trial.nightly.test/Shared") {}

const shared = Layer.effect(
  Shared,
  Effect.flatMap(bundleAgent, (program) => startSite(program, scenarios.etcd, true))
)

const drained = ({ begin }: Site) => Effect.map(begin("drain").ended, (said) => said.split("\n")[1])

describe.skipIf(!requireEngine("etcd", "rolling restarts").available)("coterie restart", { timeout: 300_000 }, () => {
  layer(shared, { excludeTestServices: true, timeout: "3 minutes" })((it) => {
    it.effect("gives up on a command that hangs, restarts no other node after it, and keeps an operator's drain", () =>
      Effect.gen(function* () {
        const site = yield* Shared
        const run = (line: string) => site.begin(...line.split(" ")).ended
        yield* run("drain n2")
        assert.match(yield* run("restart n2 --wait=3s -- sleep 600"), /^exit code 6.*has not ended.*stopped at n2/s)
        assert.strictEqual(yield* drained(site), "drained: n2")
        assert.match(yield* run("restart n3 -- true"), /^exit code 5.*stopped at n2, which may still go down/s)
        yield* run("undrain n2")
        assert.match(yield* run("restart --cancel"), /^exit code 0/)
      })
    )

    it.effect("refuses a second operator, and leaves nothing drained after Ctrl-C", () =>
      Effect.gen(function* () {
        const site = yield* Shared
        const first = site.begin("restart", "n2", "--", "true")
        yield* waitUntil("the wait", () => first.printed().includes("the same process still answers"))
        assert.strictEqual(yield* drained(site), "drained: n2")
        assert.match(yield* site.begin("restart", "n3", "--", "true").ended, /^exit code 5.*is restarting nodes/s)
        first.signal("SIGINT")
        assert.match(yield* first.ended, /^exit code 130.*stopped at n2/s)
        assert.strictEqual(yield* drained(site), "no node is drained")
        yield* site.begin("restart", "--cancel").ended
      })
    )

    it.effect("goes on after it was killed, and does not repeat a command that has succeeded", () =>
      Effect.gen(function* () {
        const site = yield* Shared
        const words = ["restart", "n1", "--", ...site.command]
        const first = site.begin(...words)
        yield* waitUntil("the wait", () => first.printed().includes("the same process still answers"))
        first.signal("SIGKILL")
        yield* site.serveRequest(false)
        yield* Effect.repeat(
          Effect.delay(
            Effect.suspend(() => drained(site)),
            "3 seconds"
          ),
          {
            until: (line) => line === "no node is drained"
          }
        )
        assert.match(yield* site.begin(...words).ended, /^exit code 0.*has restarted since the last run/s)
      })
    )

    it.effect("restarts every node once, waits for a slow one, and loses no write", () =>
      Effect.gen(function* () {
        const { acknowledged, broken } = yield* withCoterie(yield* Shared)
        assert.isAbove(acknowledged, 0)
        assert.deepStrictEqual(broken, [])
      })
    )
  })
})
