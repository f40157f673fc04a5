/**
 * The cluster of `testShards` and `layerLocal`. Its hosts share a table of owners in memory, in place of an election, a
 * coordinator and a network.
 */
import { type NodeId, OptionInvalid } from "@coterie/membership"
import { Deferred, type Duration, Effect, Exit, Scope, Semaphore } from "effect"

import { notMine, refuse, type Send } from "../calls/Attempt.ts"
import { type Caller, makeCaller, type Route } from "../calls/callOwner.ts"
import { makeCallQueue } from "../calls/callQueue.ts"
import { OwnCaller } from "../calls/OwnCaller.ts"
import { shardOfKey } from "../core/shardOfKey.ts"
import { handOverTime } from "../host/leaveShards.ts"
import type { StopGroup } from "../host/runningHandlers.ts"
import type { ShardWork } from "../host/shardWork.ts"
import type { ShardOwner } from "../model/ShardsService.ts"
import { deliverReads, type ShardCode, soleHost } from "../standbys/hostWork.ts"
import { makeReader, type ReadRoute } from "../standbys/readCopies.ts"
import { spreadEvenly } from "./core/spreadEvenly.ts"
import { type StartWatch, watchStarts } from "./watchStarts.ts"

interface Host {
  readonly self: NodeId
  readonly work: ShardWork
  readonly send: Send
  readonly sendRead: Send
}

interface Ownership {
  readonly host: Host
  readonly token: number
}

/** What all hosts agree on. */
export interface MemoryClusterOptions {
  readonly name: string
  readonly shards: number
  readonly handOver: Duration.Duration
}

/** `nextToken` gives each new owner of a shard its token. */
export const makeMemoryCluster = (options: MemoryClusterOptions, nextToken: () => number) => {
  const { name, shards: count } = options
  const running = new Map<NodeId, Host>()
  /** The hosts that take shards. */
  const takers = new Set<Host>()
  const { owners, rebalance } = makePlacement(options, takers, nextToken)
  const starts = watchStarts(count)
  const send: Send = (attempt, onReply) => {
    const host = owners[attempt.shard]?.host
    return host === undefined ? refuse(onReply, notMine) : host.send(attempt, onReply)
  }
  const routes = {
    send,
    name,
    count,
    copiesOf: (shard: number) => (owners[shard] === undefined ? [] : [owners[shard].host.self]),
    sendTo: (node: NodeId) => running.get(node)?.sendRead ?? deliverReads(undefined),
    refresh: Effect.void
  }

  /** Lets the running calls end, if no host is left to take shards. */
  const windDown = (group: StopGroup | undefined) =>
    Effect.suspend(() => {
      const works = takers.size > 0 ? [] : [...running.values()].map(({ work }) => work)
      const totals = works.map(({ handlers }) => handlers)
      return Effect.forEach(works, (work) => work.windDown(group ?? (() => totals)), {
        concurrency: "unbounded",
        discard: true
      })
    })

  /** Adds a host, which gets its shards at the next `rebalance`. */
  const join = Effect.fnUntraced(function* <State, R, R2>(self: NodeId, code: ShardCode<State, R, R2>) {
    if (running.has(self)) {
      const detail = `a host called ${self} is running already`
      return yield* Effect.die(new OptionInvalid({ of: "testShards", option: "hosts", detail }))
    }
    const scope = yield* Scope.make()
    let isStopping = false
    const route = { ...routes, self, isLastToStop: () => isStopping && takers.size === 0 }
    const { caller, host, reader } = yield* Scope.provide(startHost(options, route, code, starts), scope)
    running.set(self, host)
    takers.add(host)
    const isRunning = () => running.get(self) === host
    const cordon = Effect.sync(() => takers.delete(host))
    const disown = Effect.sync(() => {
      if (isRunning()) running.delete(self)
      for (const [shard, owner] of owners.entries()) if (owner?.host === host) owners[shard] = undefined
    })
    return {
      caller,
      reader,
      isRunning,
      handlers: host.work.handlers,
      /** Hands its shards over, or stops them if no host is left. `group` has the other kinds that stop with these. */
      drain: (group?: StopGroup) => Effect.all([cordon, windDown(group), rebalance], { discard: true }),
      /** Once no host takes shards, its calls no longer wait for an owner. */
      beginStop: Effect.sync(() => (isStopping = true)),
      /** Loses its shards and its calls at once. */
      close: Effect.all([cordon, disown, Scope.close(scope, Exit.void)], { discard: true })
    }
  })

  const ownerOf = (key: string): ShardOwner | undefined => {
    const shard = shardOfKey(key, count)
    const owner = owners[shard]
    return owner && { shard, owner: owner.host.self, address: undefined, token: owner.token }
  }
  return {
    options,
    join,
    ownerOf,
    rebalance,
    until: starts.until,
    hasTakers: () => takers.size > 0,
    cordonAll: () => takers.clear()
  }
}

const startHost = Effect.fnUntraced(function* <State, R, R2>(
  options: MemoryClusterOptions,
  route: Route & Omit<ReadRoute, "local">,
  code: ShardCode<State, R, R2>,
  starts: StartWatch
) {
  const { self } = route
  const ownCaller = yield* Deferred.make<Caller>()
  const { reads, work } = yield* starts
    .host({ ...soleHost(options), self, handOver: options.handOver }, code)
    .pipe(Effect.provideService(OwnCaller, Deferred.await(ownCaller)))
  const caller = yield* makeCaller(route)
  yield* Deferred.succeed(ownCaller, caller)
  const host: Host = {
    self,
    work,
    send: makeCallQueue(work.deliver).send,
    sendRead: makeCallQueue(deliverReads(reads)).send
  }
  return { host, caller, reader: yield* makeReader({ ...route, local: reads }) }
})

/** The owners by shard. `rebalance` spreads the shards over the takers, and returns when all moves have ended. */
const makePlacement = (
  { handOver, shards: count }: MemoryClusterOptions,
  takers: ReadonlySet<Host>,
  nextToken: () => number
) => {
  const owners = Array.from<Ownership | undefined>({ length: count })
  const turns = owners.map(() => Semaphore.makeUnsafe(1))
  let targets = Array.from<Host | undefined>({ length: count })

  const move = Effect.fnUntraced(function* (shard: number) {
    const before = owners[shard]?.host
    if (before === targets[shard]) return
    if (before !== undefined) yield* Effect.timeoutOption(before.work.handOver(shard), handOverTime(handOver))
    const host = targets[shard]
    const next = host !== undefined && takers.has(host) ? { host, token: nextToken() } : undefined
    owners[shard] = next
    if (next === undefined) return
    const leftMillis = () => (owners[shard] === next ? Infinity : 0)
    yield* next.host.work.start({ shard, token: next.token, leftMillis })
    // Lets the work begin, so that a test sees it.
    yield* Effect.yieldNow
  })

  const rebalance = Effect.suspend(() => {
    targets = spreadEvenly(targets, [...takers])
    return Effect.forEach(turns, (turn, shard) => turn.withPermit(move(shard)), {
      concurrency: "unbounded",
      discard: true
    })
  })
  return { owners, rebalance }
}
