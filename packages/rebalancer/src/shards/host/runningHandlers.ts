/**
 * The handlers that run at a shard, and the calls that it still takes for their sake when it is leaving.
 *
 * A leaving shard waits for its handlers, and new calls wait for its next owner. Suppose that user ann joins a room,
 * and the room notifies ann. If ann's shard begins to leave in between, the notification waits for the next owner, who
 * waits for the join, which waits for the notification. But a shard that took every call would never become idle.
 *
 * So while handlers still run, a leaving shard takes a call from a shard, in any process, in four cases:
 *
 * 1. A handler from before its leaving is still running. It may depend on a worker, a finalizer or a starting shard, whose
 *    calls have no label.
 * 2. The call's label comes no later than that of a running handler. So the earliest work in the cluster can always go on,
 *    and the shard still becomes idle, because it takes nothing later than what it has.
 * 3. A handler may have waited too long for a call of this shard. That ends the deadlock in which earlier work waits in a
 *    key's queue behind later work. Async handlers have no labels, so they rely on it more often.
 * 4. A call of this shard has waited 250 ms, and the new call is nested deeper than a running handler. With busy keys,
 *    case 3 alone would let in a backlog of new work each time, and that work would deadlock again. But whoever holds
 *    the key that a handler waits for usually calls deeper than that handler, so the shard can empty level by level. A
 *    handler taken this way does not count for case 2, which would let the backlog in. And this case applies only below
 *    the deepest handler that has run for 1 s, because slow handlers on several levels would add up.
 *
 * Cases 1 and 3 also take calls that no handler needs, and each of those must end before the shard can move. In the
 * first second that costs little, so case 3 applies after 250 ms: a longer stall can flood the queues of busy keys.
 * Later, case 3 takes 2 s, and both cases apply only if the shard is stuck: the same call has been its oldest for 1 s.
 * Otherwise a steady load of slow handlers would keep the shard until `handOver` cuts them.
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

const earlyMillis = 1000
const deadlockMillis = { early: 250, later: 2000 }
const stuckMillis = 1000
const slowMillis = 1000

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
  /** Whether its shard took it while leaving. */
  isLate = false
  /** Whether its shard took it only for its depth. */
  isTakenForDepth = false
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
  #late = 0
  /** Since when the leaving shard has waited for each of its handlers: by the length of their labels, the oldest first. */
  #awaited: Array<Map<RunningHandler, number>> | undefined
  /** The one of them with the latest label, or undefined if it must be looked for. */
  #latest: RunningHandler | undefined
  /** The calls that the shard is waiting for, the oldest first. */
  #ownCalls: Set<{ readonly sinceMillis: number }> | undefined
  /** When the leaving shard's oldest call last ended. */
  #progressMillis = -Infinity

  constructor(clock: Clock.Clock, total: HandlerTotal) {
    this.clock = clock
    this.#total = total
  }

  /** Counts a handler until `end`. */
  begin(label: Label | undefined): RunningHandler {
    const handler = new RunningHandler(this, label)
    if (this.#running++ === 0) this.isIdle.closeUnsafe()
    if (this.#total.running++ === 0) this.#total.isIdle.closeUnsafe()
    if (this.closedAtMillis === undefined) return handler
    handler.isLate = true
    handler.isTakenForDepth = label !== undefined && !this.#isEarlier(label) && this.#isDeeper(label)
    this.#late++
    this.#total.late++
    this.#await(handler)
    return handler
  }

  end(handler: RunningHandler): void {
    if (handler.hasEnded) return
    handler.hasEnded = true
    if (handler.isLate) {
      this.#late--
      this.#total.late--
    }
    this.#awaited?.[handler.label().length]?.delete(handler)
    if (this.#latest === handler) this.#latest = undefined
    if (--this.#total.running === 0) this.#total.isIdle.openUnsafe()
    if (--this.#running === 0) this.isIdle.openUnsafe()
  }

  /** The shard begins to leave while these handlers run. */
  close(handlers: Iterable<RunningHandler>): void {
    this.closedAtMillis = monotonicMillisOf(this.clock)
    for (const handler of handlers) this.#await(handler)
  }

  beginCall(label: Label = emptyLabel): OwnCall {
    const calls = (this.#ownCalls ??= new Set())
    const end = (): void => {
      if (this.closedAtMillis !== undefined && calls.values().next().value === call)
        this.#progressMillis = monotonicMillisOf(this.clock)
      calls.delete(call)
    }
    const call = { label, sinceMillis: monotonicMillisOf(this.clock), end }
    calls.add(call)
    return call
  }

  /** Whether the leaving shard takes a call from a shard. `group` is set in the last process. */
  mayDependOn(label: Label, group: StopGroup | undefined): boolean {
    if (group !== undefined && (label.length > 0 || group().some(({ late, running }) => running > late))) return true
    if (this.#isEarlier(label) || this.#isDeeper(label)) return true

    const nowMillis = monotonicMillisOf(this.clock)
    const isEarly = nowMillis < (this.closedAtMillis ?? 0) + earlyMillis
    const calledMillis = this.#calledMillis()
    if (!isEarly && nowMillis - Math.max(calledMillis, this.#progressMillis) < stuckMillis) return false
    if (this.#running > this.#late) return true
    const takenMillis = Math.min(...this.#takenMillis())
    return nowMillis - Math.max(takenMillis, calledMillis) >= deadlockMillis[isEarly ? "early" : "later"]
  }

  #isEarlier(label: Label): boolean {
    const latest = this.#findLatest()
    return latest !== undefined && !comesAfter(label, latest.label())
  }

  #isDeeper({ length: depth }: Label): boolean {
    const nowMillis = monotonicMillisOf(this.clock)
    if (nowMillis - this.#calledMillis() < deadlockMillis.early) return false
    const takenMillis = this.#takenMillis()
    const isSlow = (sinceMillis: number) => nowMillis - sinceMillis >= slowMillis
    return takenMillis.slice(0, depth).some(Number.isFinite) && !takenMillis.slice(depth).some(isSlow)
  }

  /** When the shard's oldest call began. It need not be a handler's: that may wait for a worker, or call as `run` does. */
  #calledMillis(): number {
    const [oldest] = this.#ownCalls ?? []
    return oldest?.sinceMillis ?? Infinity
  }

  /** For each depth, since when the leaving shard has waited for its oldest handler. */
  #takenMillis(): Array<number> {
    return (this.#awaited ?? []).map(([oldest]) => oldest?.[1] ?? Infinity)
  }

  #await(handler: RunningHandler): void {
    const label = handler.label()
    const levels = (this.#awaited ??= [])
    while (levels.length <= label.length) levels.push(new Map())
    levels[label.length]?.set(handler, monotonicMillisOf(this.clock))
    if (this.#latest !== undefined && isAfter(handler, this.#latest)) this.#latest = handler
  }

  #findLatest(): RunningHandler | undefined {
    if (this.#latest !== undefined) return this.#latest
    let latest: RunningHandler | undefined
    for (const level of this.#awaited ?? [])
      for (const handler of level.keys()) if (isAfter(handler, latest)) latest = handler
    return (this.#latest = latest)
  }
}

const isAfter = (handler: RunningHandler, other: RunningHandler | undefined): boolean =>
  !handler.isTakenForDepth && (other === undefined || comesAfter(handler.label(), other.label()))
