import { Membership } from "@coterie/membership"
import { nothingDecided } from "@coterie/rebalancer/internal/core/decided"
import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"

import { Overrides } from "../../../../src/features/drain/Overrides.ts"
import { Turns } from "../../../../src/features/drain/Turns.ts"
import { orderedPlacement } from "../../../../src/features/slots/balance/orderedPlacement.ts"

it.effect("a move that a new leader planned before it had loaded a pause is withdrawn", () =>
  Effect.gen(function* () {
    let decided = nothingDecided
    // `Turns` waits until the leader has loaded what is stored.
    const whyNotNow = () => Effect.sync(() => void (decided = { ...decided, paused: { untilMillis: 1 } }))
    const placement = yield* Effect.provideContext(
      orderedPlacement({ read: Effect.succeed({ nodes: [] }) } as never, { shards: Effect.succeed([]) } as never),
      Context.make(Overrides, { latest: () => Effect.sync(() => decided) } as never).pipe(
        Context.add(Turns, { whyNotNow } as never),
        Context.add(Membership, { members: Effect.succeed([]) } as never)
      )
    )
    const isWanted = yield* placement.stillWanted((yield* placement.read).assumed)
    assert.isFalse(isWanted({ shard: 1, source: "a", target: "b" }))
  })
)
