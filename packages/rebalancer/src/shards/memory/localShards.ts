/** `layerLocal`: a cluster in memory whose one host owns all shards. */
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { checkOptions } from "@coterie/membership/internal/options"
import { Duration, Effect, Schema, SubscriptionRef } from "effect"

import { effectCall } from "../calls/callOwner.ts"
import { handOverTime } from "../host/leaveShards.ts"
import type { StopGroup } from "../host/runningHandlers.ts"
import { shardSetOptions, ShardsOptions } from "../model/ShardsOptions.ts"
import type { ShardsService } from "../model/ShardsService.ts"
import { ShardsStopped } from "../model/ShardsStopped.ts"
import type { ShardCode } from "../standbys/hostWork.ts"
import { effectRead } from "../standbys/readCopies.ts"
import { effectSubscribe } from "../streams/subscribe.ts"
import { makeMemoryCluster } from "./memoryCluster.ts"

const LocalOptions = Schema.Struct(shardSetOptions)

/** The only node there is. */
const self = "local"

/** The token of a shard's only owner. */
const token = 1

/** As by default in a cluster. */
const handOver = Duration.seconds(10)

/** Starts the work of every shard; it ends with the scope. */
export const makeLocalShards = Effect.fnUntraced(function* <State, R, R2>(
  input: typeof LocalOptions.Type & ShardCode<State, R, R2>
) {
  // It takes the options of a cluster too, so that a program can swap the two layers.
  const others = [...Object.keys(ShardsOptions.fields), "run", "state"]
  const { name, shards: count } = yield* checkOptions("Shards", LocalOptions, input, others)
  const cluster = makeMemoryCluster({ name, shards: count, handOver }, () => token)
  const host = yield* Effect.acquireRelease(cluster.join(self, input), ({ close }) => close)
  yield* cluster.rebalance
  const owned = yield* SubscriptionRef.make<ReadonlyArray<number>>(Array.from({ length: count }, (_, shard) => shard))
  const isOwned = () => SubscriptionRef.getUnsafe(owned).length > 0

  const drain = (group?: StopGroup) =>
    host.drain(group).pipe(Effect.timeoutOption(handOverTime(handOver)), Effect.andThen(SubscriptionRef.set(owned, [])))
  let isLeaving = false
  const leave = (linger: Effect.Effect<void>, group?: StopGroup) =>
    Effect.suspend(() => {
      if (isLeaving) return Effect.void
      isLeaving = true
      return Effect.all([host.beginStop, closingTimeout(Infinity)(drain(group)), linger], { discard: true })
    })
  yield* Effect.addFinalizer(() => leave(Effect.void))

  const shards: ShardsService = {
    name,
    count,
    ownerOf: (key) => Effect.sync(() => (isOwned() ? cluster.ownerOf(key) : undefined)),
    call: effectCall(host.caller),
    subscribe: effectSubscribe(host.caller),
    read: effectRead(host.reader),
    // It does not wait for a `run` that goes on, because a test's clock may never advance.
    ready: Effect.andThen(cluster.until({ stage: "called" }), () =>
      isLeaving ? Effect.die(new ShardsStopped({ name })) : Effect.void
    ),
    owned: SubscriptionRef.changes(owned),
    drain: drain(),
    explain: (shard) =>
      Effect.sync(() =>
        isOwned()
          ? { shard, owner: self, token, reason: "it is the only process", planned: undefined }
          : {
              shard,
              owner: undefined,
              token: undefined,
              reason: "the only process was drained",
              planned: undefined
            }
      )
  }
  return { shards, handlers: host.handlers, leave }
})
