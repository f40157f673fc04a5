/** Runs the calls of each key one after another, in the order in which they arrive. */
import { setImmediate } from "node:timers"

import { monotonicMillisOf } from "@coterie/membership"
import { makeAlarm } from "@coterie/membership/internal/alarm"

import { Backlog } from "../core/Backlog.ts"
import type { ShardQuestion } from "../model/ShardQuestion.ts"
import { type NoAnswer, notMine } from "./Attempt.ts"
import { switchAccount } from "./computeTime.ts"
import type { Abort, Handler, HandlerRun } from "./handlers.ts"

/** A call that may wait this long is never refused for the time that it would take. */
export const longWaitMillis = 60_000

/** Above this many open calls, a shard keeps its last places for the keys that have fewer calls waiting than this. */
const crowded = { open: 18_000, waiting: 10 }

/** Whether a key with so many open calls must leave the shard's last places to other keys. */
export const isCrowding = (open: KeyQueueOptions["open"], calls: number): boolean =>
  open.call > crowded.open && calls >= crowded.waiting

const overloaded = (_tag: NoAnswer["_tag"], detail: string): NoAnswer => ({ _tag, code: "overloaded", detail })

const busy = overloaded("Retry", "earlier calls of its key had not ended")
const tooLate = overloaded("NotRun", "the calls of its key take so long that this one could not have finished in time")
export const crowdedOut = overloaded(
  "NotRun",
  `the shard has over ${crowded.open} calls open, and at least ${crowded.waiting} of them wait for this key`
)

/** One method of a kind. */
export interface QueuedMethod {
  readonly countWaiting: (change: 1 | -1) => void
}

export interface KeyQueueOptions {
  /** How many calls the shard has open. */
  readonly open: { readonly call: number }
  /** Without it, nothing says which calls take equally long, so none is refused for its time. */
  readonly methodOf?: (asked: ShardQuestion<unknown>) => QueuedMethod
  /** The reply to a call that has waited in vain, if the earlier calls are not the cause. */
  readonly whyStuck?: (key: string) => NoAnswer | undefined
}

interface Queue {
  readonly waiting: Set<Queued>
  readonly backlog: Backlog<QueuedMethod>
}

interface Queued {
  readonly takeTurn: () => void
  readonly giveUp: (reply: NoAnswer) => void
}

/** The calls that wait for the keys of one shard. The shard keeps them when its handler is replaced. */
export class KeyQueues {
  readonly #options: KeyQueueOptions
  /** The keys that are held. A key gets its queue when the first call has to wait. */
  readonly #held = new Map<string, Queue | undefined>()

  constructor(options: KeyQueueOptions) {
    this.#options = options
  }

  /** A key stays held until its handler has ended, also when the caller has given up. */
  oneAtATime(handler: Handler): Handler {
    return (asked, run) => {
      const { key } = asked
      if (this.#held.has(key)) return this.#wait(handler, asked, run)
      this.#held.set(key, undefined)
      return handler(
        asked,
        holding(run, () => this.#release(key))
      )
    }
  }

  waitingAt(key: string): number {
    return this.#held.get(key)?.waiting.size ?? 0
  }

  /** Ends the calls that wait for a key, without running them. */
  refuse(key: string, reply: NoAnswer): void {
    for (const { giveUp } of this.#held.get(key)?.waiting ?? []) giveUp(reply)
  }

  #release(key: string): void {
    if ((this.#held.get(key)?.waiting.size ?? 0) === 0) this.#held.delete(key)
    // In a later turn, so that a long queue does not hold up the process.
    else setImmediate(() => this.#passOn(key))
  }

  #passOn(key: string): void {
    const [next] = this.#held.get(key)?.waiting ?? []
    if (next === undefined) this.#held.delete(key)
    else next.takeTurn()
  }

  /** Returns how to abort the call, whether it still waits or has started. */
  #wait(handler: Handler, asked: ShardQuestion<unknown>, run: HandlerRun): Abort {
    const { methodOf, open, whyStuck } = this.#options
    const { attempt, clock } = run
    const { key } = asked
    const queue = this.#held.get(key) ?? { waiting: new Set(), backlog: new Backlog() }
    this.#held.set(key, queue)
    const { backlog, waiting } = queue
    const method = methodOf?.(asked)
    const mayBeLate = method !== undefined && attempt.waitMillis < longWaitMillis
    const isCrowdedOut = isCrowding(open, waiting.size)
    if (isCrowdedOut || (mayBeLate && waiting.size > 0 && backlog.millisUntilEndOf(method) > attempt.waitMillis)) {
      if (mayBeLate) backlog.refuse(method, monotonicMillisOf(clock))
      run.end(isCrowdedOut ? crowdedOut : tooLate)
      return () => undefined
    }

    const count = (change: 1 | -1): void => {
      if (method === undefined) return
      backlog.count(method, change)
      method.countWaiting(change)
    }
    const leave = (): boolean => {
      alarm.clear()
      if (!waiting.delete(queued)) return false
      count(-1)
      return true
    }
    const giveUp = (reply: NoAnswer): void => {
      if (leave()) run.end(reply)
    }
    let abort: Abort = () => giveUp(notMine)
    const takeTurn = (): void => {
      const startMillis = monotonicMillisOf(clock)
      // A handler that waits too, as an entity's does, has only the rest of the time.
      const waitMillis = Math.max(0, dueMillis - startMillis)
      const isLate = mayBeLate && backlog.millisOf(method) > waitMillis
      if (isLate) backlog.refuse(method, startMillis)
      if (isLate || !run.isMine()) {
        giveUp(isLate ? tooLate : notMine)
        return this.#release(key)
      }
      leave()
      const release = (): void => {
        if (method !== undefined) backlog.record(method, startMillis, monotonicMillisOf(clock))
        this.#release(key)
      }
      const previous = switchAccount(run.account)
      abort = handler(asked, holding({ ...run, attempt: { ...attempt, waitMillis } }, release))
      switchAccount(previous)
    }
    const queued = { takeTurn, giveUp }
    const dueMillis = monotonicMillisOf(clock) + attempt.waitMillis
    const alarm = makeAlarm(clock, () => giveUp(whyStuck?.(key) ?? busy))
    alarm.set(dueMillis)
    waiting.add(queued)
    count(1)
    run.onLeaving(() => giveUp(notMine))
    return (why) => abort(why)
  }
}

const holding = (run: HandlerRun, release: () => void): HandlerRun => {
  const held = { name: run.attempt.name, key: run.attempt.key, isHeld: true }
  const releasing =
    <A>(finish: (value: A) => void) =>
    (value: A): void => {
      held.isHeld = false
      release()
      finish(value)
    }
  const { answer, end, fail } = run
  return { ...run, held, answer: releasing(answer), fail: releasing(fail), end: releasing(end) }
}
