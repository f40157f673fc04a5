/** A process takes over shards whose stored deadlines have passed, as after a crash. */
import { ShardKind, shardOfKey } from "@coterie/rebalancer"
import { drawFrom } from "@coterie/tools-trials/harness/randomNumbers"
import { Effect, Latch, Layer, type Scope } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import type { Feature, Input } from "../Comparison.ts"
import { meanOf, timeOnce } from "../timing.ts"

const Auctions = ShardKind.make({ name: "auctions", shards: 30, rpcs: RpcGroup.make(Rpc.make("Bid")) })

/** Draws the deadlines of auctions. `allClosed` waits until each alarm has run. */
const drawAuctions = ({ seed, size }: Input) => {
  const { below } = drawFrom(seed)
  const stored = Array.from({ length: size }, (_, index) => ({ key: `lot-${index}`, at: Date.now() - below(10_000) }))
  const open = new Map(stored.map(({ at, key }) => [key, at]))
  const closed = Latch.makeUnsafe()
  const auction = (key: string) =>
    Effect.succeed({
      Bid: () => Effect.void,
      alarmAt: () => open.get(key),
      alarm: () => Effect.sync(() => open.delete(key) && open.size === 0 && closed.openUnsafe())
    })
  return { stored, auction, allClosed: closed.await }
}

type Drawn = ReturnType<typeof drawAuctions>

const entities = ({ auction, stored }: Drawn) => {
  const byShard = Map.groupBy(stored, ({ key }) => shardOfKey(key, Auctions.shards))
  const run = (shard: number) => Auctions.entities(auction, { alarms: () => Effect.succeed(byShard.get(shard) ?? []) })
  return Layer.build(Auctions.layerLocal({ run }))
}

const fibers = ({ auction, stored }: Drawn) =>
  Effect.forEach(stored, ({ at, key }) =>
    Effect.forkScoped(
      Effect.delay(
        Effect.flatMap(auction(key), ({ alarm }) => alarm()),
        Math.max(0, at - Date.now())
      )
    )
  )

const ringWith = (start: (drawn: Drawn) => Effect.Effect<unknown, unknown, Scope.Scope>) => (input: Input) =>
  meanOf(
    Effect.suspend(() => {
      const drawn = drawAuctions(input)
      return Effect.scoped(timeOnce(Effect.andThen(start(drawn), drawn.allClosed)))
    })
  )

export const feature: Feature = Effect.succeed({
  due: {
    task: "time to start and ring N due alarms",
    size: 1000,
    ours: { "Effect: entities": ringWith(entities) },
    peer: { name: "a fiber for each deadline", sample: ringWith(fibers) }
  }
})
