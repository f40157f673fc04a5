import { TestCluster } from "@coterie/election/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"

import { logWarnings } from "../../../src/features/processHost/compactReplicas.ts"

class Warnings extends Context.Service<Warnings, Effect.Success<typeof logWarnings>>()("test/Warnings") {}

it.effect("a host's warning reaches the others, for its group only, and expires", () =>
  Effect.gen(function* () {
    const cluster = yield* TestCluster.make({ layer: () => Layer.effect(Warnings, logWarnings) })
    const at = (node, group) =>
      cluster.run(
        node,
        Warnings.use((of) => of(group))
      )
    yield* cluster.advance("5 seconds")
    yield* cluster.run("c", (yield* at("c", "acme")).warnOthers)
    yield* cluster.advance("1 second")
    assert.strictEqual((yield* at("a", "acme")).warnedBy, "c")
    assert.isUndefined((yield* at("a", "globex")).warnedBy)
    yield* cluster.advance("10 seconds")
    assert.isUndefined((yield* at("a", "acme")).warnedBy)
  })
)
