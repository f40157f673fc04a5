/**
 * The handlers that run at a shard, and the calls that it still takes for their sake when it is leaving.
 *
 * A leaving shard waits for its handlers, and new calls wait for its next owner. Suppose that user ann joins a room,
 * and the room notifies ann. If ann's shard begins to leave in between, the notification waits for the next owner, who
 * waits for the join, which waits for the notification. But a shard that took every call would never become idle.
 *
 * So while handlers still run, a leaving shard takes a call from a shard, in any process, in three cases:
 *
 * 1. A handler from before its leaving is still running. It may depend on a worker, a finalizer or a starting shard, whose
 *    calls have no label.
 * 2. The call's label comes no later than that of a running handler. So the earliest work in the cluster can always go on,
 *    and the shard still becomes idle, because it takes nothing later than what it has.
 * 3. A handler may have waited 2 s for a call of this shard. That ends the deadlock in which earlier work waits in a key's
 *    queue behind later work. Async handlers have no labels, so they rely on it more often. In the first second of
 *    leaving, 250 ms suffice, because a stall of 2 s can flood the queues of busy keys. After that second, so short a
 *    wait would let a steady load of slow handlers keep the shard for good.
 *
 * Labels only order calls. Clocks that differ can lengthen a move, up to `handOver`, but never give a shard two owners.
 *
 * In the last process no next owner comes, so there an idle shard must take calls too. All shards that stop together
 * take the calls of handlers, until no handler runs at any of them.
 */
import { monotonicMillisOf } from "@coterie/membership"
import { type Clock, Effect, Latch } from "effect"

import {
  type CallOrigin,
  comesAfter,
  emptyLabel,
  type Label,
  labelLengthMax,
  type OwnCall
} from "../calls/CallOrigin.ts"

const deadlockMillis = { usual: 2000, early: 250, earlyUntil: 1000 }

/** The handlers of all shards of one name in this process. */
export class HandlerTotal {
  running = 0
  /** How many of them were taken by a shard that was leaving. */
  late = 0
  readonly isIdle = Latch.makeUnsafe(true)
  /** Opens when all of the shards are leaving or gone. */
  readonly isClosed = Latch.makeUnsafe()
}

/** The shards of several names that stop together in one process. */
export type StopGroup = () => ReadonlyArray<HandlerTotal>

/** Returns when all shards of the group are leaving, and no handler runs at any of them. */
export const untilGroupIsIdle = (group: StopGroup): Effect.Effect<void> =>
  Effect.suspend(() => {
    const closed = group()
      .flatMap(({ isClosed, isIdle }) => [isClosed, isIdle])
      .find((latch) => !latch.isOpen())
    return closed === undefined ? Effect.void : Effect.andThen(closed.await, untilGroupIsIdle(group))
  })

/** One handler. As the origin of calls, it gives them their labels. */
export class RunningHandler implements CallOrigin {
  hasEnded = false
  readonly #shard: RunningHandlers
  #label: Label | undefined
  #calls = 0

  constructor(shard: RunningHandlers, label: Label | undefined) {
    this.#shard = shard
    this.#label = label?.length === 0 ? undefined : label
  }

  /** Most handlers never need it. */
  label(): Label {
    return (this.#label ??= [this.#shard.clock.currentTimeMillisUnsafe()])
  }

  beginCall(): OwnCall {
    // A fiber that outlives its handler is a worker. With the handler's label, it would always come first.
    if (this.hasEnded) return this.#shard.beginCall()
    const own = this.label()
    return this.#shard.beginCall(own.length < labelLengthMax ? [...own, this.#calls++] : own)
  }
}

/** The handlers of one shard. As the origin of calls, it stands for the shard's `run`. */
export class RunningHandlers implements CallOrigin {
  readonly clock: Clock.Clock
  readonly isIdle = Latch.makeUnsafe(true)
  /** When the shard began to leave. */
  closedAtMillis: number | undefined
  readonly #total: HandlerTotal
  #running = 0
  /** When each handler was taken since the shard began to leave, the oldest first. */
  #late: Map<RunningHandler, number> | undefined
  /** The late handler with the latest label, or undefined if it must be looked for. */
  #latest: RunningHandler | undefined
  /** The calls that the shard is waiting for, the oldest first. */
  #ownCalls: Set<{ readonly sinceMillis: number }> | undefined

  constructor(clock: Clock.Clock, total: HandlerTotal) {
    this.clock = clock
    this.#total = total
  }

  /** Counts a handler until `end`. It is late if the shard is leaving. */
  begin(label: Label | undefined, isLate: boolean): RunningHandler {
    const handler = new RunningHandler(this, label)
    if (this.#running++ === 0) this.isIdle.closeUnsafe()
    if (this.#total.running++ === 0) this.#total.isIdle.closeUnsafe()
    if (!isLate) return handler
    this.#total.late++
    ;(this.#late ??= new Map()).set(handler, monotonicMillisOf(this.clock))
    const own = handler.label()
    if (this.#latest !== undefined && comesAfter(own, this.#latest.label())) this.#latest = handler
    return handler
  }

  end(handler: RunningHandler): void {
    handler.hasEnded = true
    if (this.#late?.delete(handler) === true) this.#total.late--
    if (this.#latest === handler) this.#latest = undefined
    if (--this.#total.running === 0) this.#total.isIdle.openUnsafe()
    if (--this.#running === 0) this.isIdle.openUnsafe()
  }

  beginCall(label: Label = emptyLabel): OwnCall {
    const calls = (this.#ownCalls ??= new Set())
    const call = { label, sinceMillis: monotonicMillisOf(this.clock), end: () => void calls.delete(call) }
    calls.add(call)
    return call
  }

  /** Whether the leaving shard takes a call from a shard. `group` is set in the last process. */
  mayDependOn(label: Label, group: StopGroup | undefined): boolean {
    if (group !== undefined && (label.length > 0 || group().some(({ late, running }) => running > late))) return true
    if (this.#running > (this.#late?.size ?? 0)) return true
    const latest = this.#findLatest()
    return latest !== undefined && (!comesAfter(label, latest.label()) || this.#mayBeDeadlocked())
  }

  #findLatest(): RunningHandler | undefined {
    if (this.#latest !== undefined) return this.#latest
    let latest: RunningHandler | undefined
    for (const handler of this.#late?.keys() ?? [])
      if (latest === undefined || comesAfter(handler.label(), latest.label())) latest = handler
    return (this.#latest = latest)
  }

  /** The call need not be the handler's own: it may wait for a worker, and async handlers call as `run` does. */
  #mayBeDeadlocked(): boolean {
    const [takenMillis = Infinity] = this.#late?.values() ?? []
    const [oldest] = this.#ownCalls ?? []
    const { early, earlyUntil, usual } = deadlockMillis
    const nowMillis = monotonicMillisOf(this.clock)
    const waitedMillis = nowMillis - Math.max(takenMillis, oldest?.sinceMillis ?? Infinity)
    return waitedMillis >= (nowMillis < (this.closedAtMillis ?? 0) + earlyUntil ? early : usual)
  }
}
