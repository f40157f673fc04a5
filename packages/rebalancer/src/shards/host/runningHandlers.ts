/**
 * The handlers that run at a shard, and the calls that it waits for. From those, `core/reasonToTake.ts` decides which
 * calls the shard still takes when it is leaving.
 *
 * In the last process no next owner comes, so there an idle shard must take calls too. All shards that stop together
 * take the calls of handlers, until no handler runs at any of them.
 */
import { monotonicMillisOf } from "@coterie/membership"
import { type Clock, Effect, Latch } from "effect"

import type { CallOrigin, OwnCall } from "../calls/CallOrigin.ts"
import { comesAfter, emptyLabel, type Label, labelLengthMax } from "../core/label.ts"
import { type ReasonToTake, reasonToTake } from "./core/reasonToTake.ts"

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
    handler.isTakenForDepth = label !== undefined && this.#reasonToTake(label) === "deeper"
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
    return this.#reasonToTake(label) !== undefined
  }

  #reasonToTake(label: Label): ReasonToTake | undefined {
    const [oldestCall] = this.#ownCalls ?? []
    const shard = {
      closedAtMillis: this.closedAtMillis ?? 0,
      hasOldHandler: this.#running > this.#late,
      latest: this.#findLatest()?.label(),
      takenMillis: (this.#awaited ?? []).map(([oldest]) => oldest?.[1] ?? Infinity),
      calledMillis: oldestCall?.sinceMillis ?? Infinity,
      progressMillis: this.#progressMillis
    }
    return reasonToTake(shard, label, monotonicMillisOf(this.clock))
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
