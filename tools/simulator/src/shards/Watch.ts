/**
 * Watches a simulated cluster: which process owns which shard, whether that breaks an invariant, and for how long
 * shards had no owner.
 */
import { ownedUntilMillis } from "@coterie/rebalancer/-/src/shards/host/core/leaseShards.ts"

import { realTimeOf, type World } from "../World.ts"
import { staging } from "./Database.ts"
import type { ShardMessage, ShardNews, ShardNode } from "./ShardNode.ts"

/** What one run showed. */
export interface ShardMeasure {
  /** The first thing that must never happen, and when; undefined when nothing did. */
  readonly broken: string | undefined
  /** How often a shard started. */
  readonly starts: number
  /** How often a lease ran out under running work. */
  readonly ranOut: number
  /** Longest time that a shard had no owner. */
  readonly unownedMillis: number
  /** Identifies the course of the run: equal for equal seeds. */
  readonly traceHash: number
}

/** The watcher of one run. */
export class Watch {
  readonly #world: World<ShardMessage, ShardNode>
  readonly #trace: ((line: string) => void) | undefined
  /** By shard: the highest token that ever started, and since when nobody owns the shard. */
  readonly #tokens: Float64Array
  readonly #unownedSince: Float64Array
  readonly #owners: Array<string | undefined>
  #measuredFrom = 0
  #expectsOneLeader = false
  #broken: string | undefined
  #starts = 0
  #ranOut = 0
  #stops = 0
  #unownedMillis = 0

  constructor(world: World<ShardMessage, ShardNode>, shards: number, trace?: (line: string) => void) {
    this.#world = world
    this.#trace = trace
    this.#tokens = new Float64Array(shards)
    this.#unownedSince = new Float64Array(shards)
    this.#owners = Array.from({ length: shards }, () => undefined)
    world.observe((until) => this.#look(until))
  }

  /** Forgets what it has counted and measured so far. */
  measureFromNow(): void {
    this.#measuredFrom = this.#world.now
    this.#starts = 0
    this.#ranOut = 0
    this.#stops = 0
    this.#unownedMillis = 0
  }

  /** From now on, fails when two processes lead. Only a store that forgets may cause that. */
  expectOneLeader(): void {
    this.#expectsOneLeader = true
  }

  /** Fails unless shards started, stopped and were without an owner as little as this. */
  expect({
    startsMax,
    stopsMax,
    unownedMillisMax
  }: {
    readonly unownedMillisMax: number
    readonly startsMax: number
    readonly stopsMax: number
  }): void {
    const unowned = this.#unownedMillis
    if (unowned > unownedMillisMax)
      this.fail(`a shard had no owner for ${unowned.toFixed(0)} ms, not ${unownedMillisMax} ms at most`)
    if (this.#stops > stopsMax) this.fail(`shards were interrupted ${this.#stops} times, not ${stopsMax} at most`)
    if (this.#starts > startsMax) this.fail(`shards started ${this.#starts} times, not ${startsMax} at most`)
  }

  /** What a node tells. */
  report(run: string, news: ShardNews): void {
    switch (news._tag) {
      case "Started":
        this.say(`${run} starts shard ${news.shard} under ${tokenText(news.token)}`)
        this.#noteToken(run, news.shard, news.token)
        this.#starts++
        return
      case "Stopped":
        this.say(`${run} stops shard ${news.shard} under ${tokenText(news.token)}: ${news.reason}`)
        this.#stops++
        if (news.reason === "leaseRanOut") this.#ranOut++
        return
      case "Coordinates":
        this.say(`${run} coordinates term ${news.term}`)
    }
  }

  /** Notes something that must not happen; the first one counts. */
  fail(reason: string): void {
    this.say(`FAILED: ${reason}`)
    this.#broken ??= `${reason} at ${this.#world.now.toFixed(0)} ms`
  }

  /** Shards that nobody owns at this moment. */
  unowned(): ReadonlyArray<number> {
    this.#look(this.#world.now)
    return this.#owners.flatMap((owner, shard) => (owner === undefined ? [shard] : []))
  }

  /** The result so far. */
  measure(): ShardMeasure {
    return {
      broken: this.#broken,
      starts: this.#starts,
      ranOut: this.#ranOut,
      unownedMillis: this.#unownedMillis,
      traceHash: this.#world.traceHash
    }
  }

  get isBroken(): boolean {
    return this.#broken !== undefined
  }

  /** Tokens of a shard never repeat and never fall. */
  #noteToken(run: string, shard: number, token: number): void {
    const highest = this.#tokens[shard] ?? 0
    if (token <= highest)
      this.fail(`${run} starts shard ${shard} under ${tokenText(token)} after ${tokenText(highest)}`)
    this.#tokens[shard] = Math.max(highest, token)
  }

  /** No shard is owned by two processes. Between two events owners change only by a lease that runs out. */
  #look(untilMillis: number): void {
    const { now, seats } = this.#world
    if (this.#expectsOneLeader) this.#lookAtLeaders()
    this.#owners.fill(undefined)
    for (const seat of seats) {
      if (seat.node === undefined || seat.id === staging) continue
      for (const [shard, hosted] of seat.node.host.shards) {
        if (hosted.phase === "ending" || realTimeOf(seat, ownedUntilMillis(hosted)) <= now) continue
        const other = this.#owners[shard]
        if (other !== undefined) this.fail(`${other} and ${seat.node.run} both own shard ${shard}`)
        this.#owners[shard] = seat.node.run
      }
    }
    for (const [shard, owner] of this.#owners.entries()) {
      if (owner !== undefined) this.#unownedSince[shard] = untilMillis
      const since = Math.max(this.#unownedSince[shard] ?? 0, this.#measuredFrom)
      this.#unownedMillis = Math.max(this.#unownedMillis, untilMillis - since)
    }
  }

  #lookAtLeaders(): void {
    const { now, seats } = this.#world
    const leaders = seats.filter((seat) => realTimeOf(seat, seat.node?.leadsUntil() ?? -Infinity) > now)
    if (leaders.length > 1) this.fail(`${leaders.map(({ node }) => node?.run).join(" and ")} both lead`)
  }

  /** Adds a line to the trace. */
  say(line: string): void {
    this.#trace?.(`${(this.#world.now / 1000).toFixed(3).padStart(8)} ${line}`)
  }
}

/** A token as its term and the number of the assignment. */
const tokenText = (token: number): string => `${Math.floor(token / 2 ** 20)}.${token % 2 ** 20}`
