import { Membership } from "@coterie/membership"
import { assert, it } from "@effect/vitest"
import { Effect, References } from "effect"

import { HandOverFailed } from "../../../../src/engines/HandOver.ts"
import { makeHandOvers } from "../../../../src/features/primaries/byRank/primariesByRank.ts"

const group = { name: "main", term: 3 }
const run = () => new HandOverFailed({ kind: "unknown", detail: "run CLIENT UNPAUSE" })

/** All agents with the same `metadata` see each other's labels. */
const agent = (metadata) =>
  Effect.provideService(
    makeHandOvers(() => ({ handOver: { run } }), {}),
    Membership,
    {
      self: "n1",
      members: Effect.succeed([{ id: "n1", metadata }]),
      setMetadata: (next) => Effect.sync(() => Object.assign(metadata, next))
    }
  )

it.effect("a handover that failed is known to the other agents until the primary changes", () =>
  Effect.gen(function* () {
    const metadata = {}
    const first = yield* agent(metadata)
    const other = yield* agent(metadata)
    assert.isFalse(yield* other.hasFailed(group))
    yield* Effect.flip(first.run({ group, to: "b:1", acceptsUnchecked: true }))
    assert.isTrue(yield* other.hasFailed(group))
    assert.isFalse(yield* other.hasFailed({ ...group, term: 4 }))
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)
