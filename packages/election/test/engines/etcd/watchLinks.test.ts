import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { makeWatchLinks } from "../../../src/engines/etcd/watchLinks.ts"

const follower = (id, peer, { probes = 4, runId = "1", uptimeSeconds }) => ({
  id,
  origin: id,
  isVoter: true,
  last: { runId, links: new Map([[peer, "up"]]), metrics: { uptimeSeconds, probes: new Map([[peer, probes]]) } }
})

it.effect("a link that works is watched again only after further failed probes, or a restart", () =>
  Effect.gen(function* () {
    let requests = 0
    const ask = ({ origin }) => Effect.sync(() => (requests++, { body: `etcd_server_id{server_id="${origin}"} 1\n` }))
    const watchLinks = makeWatchLinks({ http: { ask } })
    const isWatched = Effect.fnUntraced(function* (younger: Parameters<typeof follower>[2]) {
      requests = 0
      const running = [follower("a", "b", younger), follower("b", "a", { uptimeSeconds: 9000 })]
      const watching = yield* Effect.forkChild(watchLinks({ leader: { id: "c" }, running }, Duration.seconds(3)))
      yield* TestClock.adjust("3 seconds")
      assert.deepStrictEqual(yield* Fiber.join(watching), [{ ids: ["a", "b"], isUp: true }])
      return requests > 0
    })
    assert.isTrue(yield* isWatched({ uptimeSeconds: 40, probes: 6 }))
    assert.isFalse(yield* isWatched({ uptimeSeconds: 340, probes: 26 }))
    assert.isTrue(yield* isWatched({ uptimeSeconds: 355, probes: 32 }))
    assert.isTrue(yield* isWatched({ uptimeSeconds: 40, probes: 6, runId: "2" }))
  })
)
