/** The shards of a cluster. */
import { Election } from "@coterie/election"
import { Membership, PeerCalls } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { checkOptions } from "@coterie/membership/internal/options"
import { Deferred, Duration, Effect, Option, Scope, Struct } from "effect"

import { notMine, refuse, type Send } from "../calls/Attempt.ts"
import { type Caller, effectCall, makeCaller } from "../calls/callOwner.ts"
import { OwnCaller } from "../calls/OwnCaller.ts"
import { routeCalls } from "../calls/routeCalls.ts"
import { shardOfKey } from "../core/shardOfKey.ts"
import { drainShards, leaveShards } from "../host/leaveShards.ts"
import type { StopGroup } from "../host/runningHandlers.ts"
import { ClusterName } from "../model/KindFacts.ts"
import type { ExplainedShard } from "../model/shardReports.ts"
import { ShardsOptions } from "../model/ShardsOptions.ts"
import type { ShardAccount, ShardOwner, ShardsService } from "../model/ShardsService.ts"
import { ShardsStopped } from "../model/ShardsStopped.ts"
import { deliverReads, type ShardCode } from "../standbys/hostWork.ts"
import { effectRead, makeReader } from "../standbys/readCopies.ts"
import { readsOf } from "../standbys/readMessages.ts"
import { effectSubscribe } from "../streams/subscribe.ts"
import { joinShards } from "./joinShards.ts"
import { KindSupervisor } from "./KindSupervisor.ts"

type Input<State, R, R2> = (typeof ShardsOptions)["~type.make.in"] & ShardCode<State, R, R2>

/**
 * Takes part until the scope closes; then it hands its shards over first. `leave` does that earlier, and waits for its
 * `linger` between the handover and the end of calls.
 */
export const makeClusterShards = Effect.fnUntraced(function* <State, R, R2>(input: Input<State, R, R2>) {
  const supervisor = Option.getOrUndefined(yield* Effect.serviceOption(KindSupervisor))
  const given = { ...Struct.omit(input, ["run", "state"]), interval: input.interval ?? supervisor?.interval }
  const options = yield* checkOptions("Shards", ShardsOptions, given, ["run", "state"])
  const supervised = yield* supervisor?.admit ?? Effect.undefined
  const { handOver, name, shards: count } = options
  // Outlives the handover at the end, which needs leases to be renewed and calls to go on.
  const inScope = Scope.provide(yield* Scope.fork(yield* Effect.scope))
  const ownCaller = yield* Deferred.make<Caller>()
  const joined = yield* joinShards(options, input).pipe(
    Effect.provideService(OwnCaller, Deferred.await(ownCaller)),
    Effect.provideService(ClusterName, (yield* PeerCalls).cluster),
    inScope
  )
  const { host, node, ownerOfShard, work } = joined
  const leaving = yield* Deferred.make<void>()
  const isLastToStop = () => Deferred.isDoneUnsafe(leaving) && !host.state.hasOthers
  const { caller, reader } = yield* inScope(connect(options, joined, isLastToStop))
  yield* Deferred.succeed(ownCaller, caller)

  const left = yield* Deferred.make<void>()
  const leave = (linger: Effect.Effect<void>, group?: StopGroup) =>
    Effect.andThen(
      supervised?.beforeLeaving ?? Effect.void,
      leaveShards(host, {
        work,
        group,
        handOver,
        mayStop: node.mayStop,
        endCalls: Effect.andThen(linger, Effect.all([caller.finish, reader.finish], { concurrency: 2, discard: true })),
        closeCopies: joined.copies?.stop ?? Effect.void
      })
    ).pipe(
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
    subscribe: effectSubscribe(caller),
    read: effectRead(reader),
    ready: Effect.raceFirst(
      stopped,
      Effect.flatMap(joined.untilReady, () => (Deferred.isDoneUnsafe(leaving) ? stopped : Effect.void))
    ),
    owned: host.ownedChanges,
    drain: Effect.raceFirst(
      Deferred.await(left),
      drainShards(host, work, { handOver, warmUp: input.state === undefined ? Duration.zero : options.warmUp })
    ),
    explain: (shard) =>
      node.describe({ _tag: "Explain", wanted: { space: name, which: { shard } } }).pipe(
        Effect.map((answer) =>
          answer._tag === "Explained" ? accountOf(answer.explanation) : ownAccount(shard, ownerOfShard(shard))
        ),
        Effect.catch(() => Effect.sync(() => ownAccount(shard, ownerOfShard(shard))))
      )
  }
  const isWithdrawing = () => host.state.draining || Deferred.isDoneUnsafe(leaving)
  if (supervised !== undefined) yield* inScope(supervised.joined({ shards, isWithdrawing }))
  return { shards, caller, reader, handlers: work.handlers, leave }
})

/** Takes the calls and reads of other processes, and makes those of this one. */
const connect = Effect.fnUntraced(function* (
  { name, shards: count }: ShardsOptions,
  { addressOf, host, ownerOfShard, reads, timing, work }: Effect.Success<ReturnType<typeof joinShards>>,
  isLastToStop: () => boolean
) {
  const { self } = yield* Membership
  const { leaseMillis } = timing
  const { explainWait = Effect.undefined } = yield* Election
  let wait: string | undefined
  // Calls that wait for an owner keep running this, so the sentence is fresh when they fail.
  const refresh = Effect.andThen(
    Effect.map(explainWait, (sentence) => (wait = sentence)),
    host.apply({ _tag: "Refresh" })
  )
  const { recall, sendTo: callAt } = yield* routeCalls({ name, deliver: work.deliver, addressOf, leaseMillis })
  const send: Send = (attempt, onReply) => {
    const found = ownerOfShard(attempt.shard)
    return found === undefined ? refuse(onReply, notMine) : callAt(found.owner)(attempt, onReply)
  }
  // A call may be waiting for a connection to an owner that has died.
  yield* Effect.suspend(() => {
    const { known } = host.state.owners
    recall(({ shard }, owner) => ownerOfShard(shard)?.owner !== owner)
    return host.until(() => host.state.owners.known !== known)
  }).pipe(Effect.forever, keepRunning("shards"), Effect.forkScoped)
  const { sendTo } = yield* routeCalls({
    name: readsOf(name),
    deliver: deliverReads(reads),
    addressOf,
    leaseMillis
  })
  // The table lists only the copies that are known to be loaded, so it may lack the owner.
  const copiesOf = (shard: number) => {
    const readers = host.state.owners.readers?.get(shard) ?? []
    const owner = ownerOfShard(shard)?.owner
    return owner === undefined || readers.includes(owner) ? readers : [...readers, owner]
  }
  return {
    caller: yield* makeCaller({ name, count, self, send, isLastToStop, refresh, waitsFor: () => wait }),
    reader: yield* makeReader({ name, count, self, local: reads, copiesOf, sendTo, refresh })
  }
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
  reason: owner === undefined ? "it has no known owner" : "there is no coordinator at the moment to give a reason",
  planned: undefined
})
