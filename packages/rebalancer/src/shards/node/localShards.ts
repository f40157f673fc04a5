/** Shards without a cluster: this process owns them all. */
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { checkOptions } from "@coterie/membership/internal/options"
import { Duration, Effect, Schema, SubscriptionRef } from "effect"

import { effectCall, makeCaller } from "../calls/callOwner.ts"
import { makeCallQueue } from "../calls/callQueue.ts"
import { shardOfKey } from "../core/shardOfKey.ts"
import { handOverTime } from "../host/leaveShards.ts"
import type { StopGroup } from "../host/runningHandlers.ts"
import { shardSetOptions, ShardsOptions } from "../model/ShardsOptions.ts"
import type { ShardsService } from "../model/ShardsService.ts"
import { ShardsStopped } from "../model/ShardsStopped.ts"
import { deliverReads, type ShardCode, soleHost } from "../standbys/hostWork.ts"
import { effectRead, makeReader } from "../standbys/readCopies.ts"
import { effectSubscribe } from "../streams/subscribe.ts"
import { watchStarts } from "./watchStarts.ts"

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
  const starts = watchStarts(count)
  const { reads, work } = yield* starts.host({ ...soleHost({ name, shards: count }), self, handOver }, input)
  const sendRead = makeCallQueue(deliverReads(reads)).send
  const reader = yield* makeReader({
    name,
    count,
    self,
    local: reads,
    copiesOf: () => [],
    sendTo: () => sendRead,
    refresh: Effect.void
  })
  const { send } = makeCallQueue(work.deliver)
  let isLeaving = false
  const caller = yield* makeCaller({ name, count, self, send, refresh: Effect.void, isLastToStop: () => isLeaving })
  const all = Array.from({ length: count }, (_, shard) => shard)
  const owned = yield* SubscriptionRef.make<ReadonlyArray<number>>(all)
  const isOwned = () => SubscriptionRef.getUnsafe(owned).length > 0

  yield* Effect.forEach(all, (shard) => work.start({ shard, token, leftMillis: () => Infinity }), {
    discard: true
  })
  const drain = (group?: StopGroup) =>
    work
      .windDown(group)
      .pipe(
        Effect.andThen(
          Effect.forEach(all, (shard) => work.handOver(shard), { concurrency: "unbounded", discard: true })
        ),
        Effect.timeoutOption(handOverTime(handOver)),
        Effect.andThen(SubscriptionRef.set(owned, []))
      )
  const leave = (linger: Effect.Effect<void>, group?: StopGroup) =>
    Effect.suspend(() => {
      if (isLeaving) return Effect.void
      isLeaving = true
      return Effect.andThen(drain(group).pipe(closingTimeout(Infinity)), linger)
    })
  yield* Effect.addFinalizer(() => leave(Effect.void))

  const shards: ShardsService = {
    name,
    count,
    ownerOf: (key) =>
      Effect.sync(() =>
        isOwned() ? { shard: shardOfKey(key, count), owner: self, address: undefined, token } : undefined
      ),
    call: effectCall(caller),
    subscribe: effectSubscribe(caller),
    read: effectRead(reader),
    // It does not wait for a `run` that goes on, because a test's clock may never advance.
    ready: Effect.andThen(starts.until({ stage: "called" }), () =>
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
  return { shards, handlers: work.handlers, leave }
})
