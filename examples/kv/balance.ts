/** Moves shards, on the leader. */
import { LeaderLease, leaderTask } from "@coterie/election"
import {
  DispatchFailed,
  layerKickOnMembershipChange,
  MigrationDispatcher,
  Planner,
  Rebalancer
} from "@coterie/rebalancer"
import { Effect, Layer } from "effect"

import { Store } from "./Store.ts"

const makeDispatcher = Effect.gen(function* () {
  const store = yield* Store
  const { token = 0 } = yield* LeaderLease
  store.fence(token)
  return MigrationDispatcher.of({
    dispatch: Effect.fn(function* (move) {
      const { shard, source, target } = move
      if (!store.move(shard, source, target, token))
        return yield* new DispatchFailed({ move, detail: "the move is out of date" })
      return yield* Effect.log(`shard ${shard} moved from ${source} to ${target} with token ${token}`)
    })
  })
})

export const dispatcher = Layer.effect(MigrationDispatcher, makeDispatcher)

const loop = layerKickOnMembershipChange.pipe(
  Layer.provideMerge(Rebalancer.layerPlacement({ interval: "2s" })),
  Layer.provide([dispatcher, Planner.layer()])
)

const sweep = Rebalancer.use((rebalancer) => rebalancer.run()).pipe(Effect.provide(loop))

export const balance = leaderTask(sweep)
