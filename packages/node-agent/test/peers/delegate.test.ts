import { TestCluster } from "@coterie/election/testing"
import { PeerCall } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Effect, Latch, Layer } from "effect"

import { delegate } from "../../src/peers/delegate.ts"

it.effect("an agent's own work times out as another agent's does, even if it cannot be interrupted", () =>
  Effect.gen(function* () {
    const disk = Latch.makeUnsafe()
    const cluster = yield* TestCluster.make({ nodes: ["a"], layer: () => Layer.empty })
    const restart = PeerCall.make({ name: "restart", timeout: "20 seconds" })
    const restartAt = yield* cluster.run(
      "a",
      delegate(restart, () => Effect.uninterruptible(disk.await))
    )
    const failure = yield* cluster.run("a", Effect.flip(restartAt("a", undefined))).pipe(Effect.ensuring(disk.open))
    assert.deepInclude(failure, { kind: "timeout", detail: "no answer within 20s" })
  })
)
