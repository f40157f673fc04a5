/** `Shards` of a cluster. */
import { Membership } from "@coterie/membership"
import { checkOptions } from "@coterie/membership/options"
import { Context, Deferred, Effect, Layer, Scope, SubscriptionRef } from "effect"

import { routeCalls } from "../calls/routeCalls.ts"
import { shardOfKey } from "../core/shardOfKey.ts"
import { ShardsOptions, type ShardsOptionsInput } from "../ShardsOptions.ts"
import type { ShardAccount, ShardOwner, ShardsService } from "../ShardsService.ts"
import { ShardsStopped } from "../ShardsStopped.ts"
import { type Caller, effectCall, makeCaller } from "./callOwner.ts"
import { joinShards } from "./joinShards.ts"
import { drainShards, leaveShards } from "./leaveShards.ts"
import type { ExplainedShard } from "./shardReports.ts"

/** `Shards`, and what `runShards` needs beyond that service. */
export class ClusterShards extends Context.Service<
  ClusterShards,
  {
    readonly shards: ShardsService
    readonly caller: Caller
    /** Does now what closing the scope would do first. Between the hand-over and the end of calls it waits for `linger`. */
    readonly leave: (linger: Effect.Effect<void>) => Effect.Effect<void>
  }
>()("@coterie/rebalancer/shards/clusterShards") {
  static readonly layer = <R = never>(options: ShardsOptionsInput<R>) =>
    Layer.effect(ClusterShards, makeClusterShards(options))
}

/** Takes part until the scope closes; then it hands its shards over first. */
export const makeClusterShards = Effect.fnUntraced(function* <R>({ run, ...input }: ShardsOptionsInput<R>) {
  const options = yield* checkOptions("Shards", ShardsOptions, input)
  const { handOver, name, shards: count } = options
  const { self } = yield* Membership
  // Outlives the hand-over at the end, which needs leases to be renewed and calls to go on.
  const inScope = Scope.provide(yield* Scope.fork(yield* Effect.scope))
  const { host, node, ownerOfShard, timing, work } = yield* inScope(joinShards(options, run))
  const send = yield* inScope(
    routeCalls({ name, deliver: work.deliver, ownerOfShard, leaseMillis: timing.leaseMillis })
  )
  const leaving = yield* Deferred.make<void>()
  const isLastToStop = () => Deferred.isDoneUnsafe(leaving) && !host.state.hasOthers
  const caller = yield* inScope(
    makeCaller({ name, count, self, send, isLastToStop, refresh: host.apply({ _tag: "Refresh" }) })
  )

  const left = yield* Deferred.make<void>()
  const leave = (linger: Effect.Effect<void>) =>
    leaveShards(host, {
      handOver,
      mayStop: node.mayStop,
      endCalls: Effect.andThen(linger, caller.finish)
    }).pipe(
      Effect.ensuring(Deferred.succeed(left, undefined)),
      Effect.when(Deferred.succeed(leaving, undefined)),
      Effect.asVoid
    )
  yield* Effect.addFinalizer(() => leave(Effect.void))
  const stopped = Effect.andThen(Deferred.await(leaving), Effect.die(new ShardsStopped({ name })))

  const shards: ShardsService = {
    name,
    count,
    ownerOf: (key) => Effect.sync(() => ownerOfShard(shardOfKey(key, count))),
    call: effectCall(caller),
    ready: Effect.raceFirst(
      stopped,
      host.until(() => host.state.isSettled && !Deferred.isDoneUnsafe(leaving))
    ),
    owned: SubscriptionRef.changes(host.owned),
    drain: Effect.raceFirst(Deferred.await(left), drainShards(host, handOver)),
    explain: (shard) =>
      node.describe({ _tag: "Explain", wanted: { space: name, which: { shard } } }).pipe(
        Effect.map((answer) =>
          answer._tag === "Explained" ? accountOf(answer.explanation) : ownAccount(shard, ownerOfShard(shard))
        ),
        Effect.catch(() => Effect.sync(() => ownAccount(shard, ownerOfShard(shard))))
      )
  }
  return { shards, caller, leave }
})

const accountOf = ({ next, owner, sentences, shard, token }: ExplainedShard): ShardAccount => {
  const [reason = "", outlook = ""] = sentences
  return {
    shard,
    owner,
    token,
    reason: owner === undefined ? outlook : reason,
    planned: next === undefined ? undefined : { to: next, reason: outlook }
  }
}

/** What this process knows by itself while nobody coordinates. */
const ownAccount = (shard: number, owner: ShardOwner | undefined): ShardAccount => ({
  shard,
  owner: owner?.owner,
  token: owner?.token,
  reason: owner === undefined ? "nobody is known to own it" : "nobody coordinates now who could say why",
  planned: undefined
})
