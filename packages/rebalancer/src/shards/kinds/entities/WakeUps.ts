/**
 * When the entities of one shard are woken for their alarms.
 *
 * The deadlines stay in the user's database, and the entity decides whether its alarm is due. A wake-up only asks it.
 * Suppose that a load reads an auction's end at 12:00, while a bid moves that end to 12:05. The auction is woken at
 * 12:00 in vain, and names 12:05. So a load may add a wake-up or make one earlier, and needs no versions.
 */
import { type Alarm, makeAlarm } from "@coterie/membership/internal/alarm"
import type { Clock } from "effect"

import { EarliestFirst } from "../../core/EarliestFirst.ts"

/** How far ahead wake-ups are kept. A later load finds the others. */
export const horizonMillis = 600_000

const runningMax = 8

/** Alarms that hang again and again must leave places for the others. */
const retriesMax = 4

/** The pause after a failure doubles with each failure in a row. */
export const pauseMillis = (failures: number): number => Math.min(1000 * 2 ** (failures - 1), 60_000)

/** Timers are monotonic, so the time of day is read again after this long, in case it has been set. */
const sleepMillisMax = 10_000

/** The entity's next deadline, which is infinite if it has none; or that it must be asked again after a pause. */
export type WakeResult = number | "failed"

/** Asks a key's entity. `isLoaded` says that the time comes from the database, and the entity may not know it. */
export type Wake = (key: string, isLoaded: boolean, done: (result: WakeResult) => void) => void

interface WakeUp {
  readonly key: string
  /** Infinite once it has been cancelled. */
  atMillis: number
  /** The time of its entry in the queue, which is never later than `atMillis`. */
  queuedMillis: number
  isLoaded: boolean
  /** While it runs, and during the pause after a failure, nothing moves it. The entity's next answer replaces it. */
  isFixed: boolean
  failures: number
}

export class WakeUps {
  readonly #clock: Clock.Clock
  readonly #wake: Wake
  readonly #byKey = new Map<string, WakeUp>()
  readonly #queue = new EarliestFirst<{ readonly atMillis: number; readonly wakeUp: WakeUp }>()
  readonly #timer: Alarm
  #running = 0
  #retrying = 0
  /** Retries that are due, and wait for one of their places. */
  readonly #retries: Array<WakeUp> = []
  #isStopped = false

  constructor(clock: Clock.Clock, wake: Wake) {
    this.#clock = clock
    this.#wake = wake
    this.#timer = makeAlarm(clock, () => this.#startDue())
  }

  /** Wakes the key at this time, unless it is woken earlier. */
  noLaterThan(key: string, atMillis: number, isLoaded = false): void {
    if (atMillis < (this.#byKey.get(key)?.atMillis ?? Infinity)) this.replace(key, atMillis, isLoaded)
  }

  /** Wakes the key at this time, and not earlier. */
  replace(key: string, given: number, isLoaded = false): void {
    const atMillis = given <= this.#clock.currentTimeMillisUnsafe() + horizonMillis ? given : Infinity
    const known = this.#byKey.get(key)
    if (this.#isStopped || (known === undefined ? atMillis === Infinity : known.isFixed)) return
    const wakeUp = known ?? { key, atMillis, queuedMillis: Infinity, isLoaded, isFixed: false, failures: 0 }
    this.#byKey.set(key, wakeUp)
    wakeUp.isLoaded = isLoaded
    this.#move(wakeUp, atMillis)
  }

  /** Starts no further alarm. */
  stop(): void {
    this.#isStopped = true
    this.#timer.clear()
  }

  /** A later time takes no new entry, so a deadline that every call extends costs no memory. */
  #move(wakeUp: WakeUp, atMillis: number): void {
    wakeUp.atMillis = atMillis
    if (atMillis >= wakeUp.queuedMillis) return
    wakeUp.queuedMillis = atMillis
    this.#queue.push({ atMillis, wakeUp })
    if (this.#queue.peek()?.wakeUp === wakeUp) this.#setTimer()
  }

  #setTimer(): void {
    const next = this.#queue.peek()
    if (next === undefined || this.#isStopped || this.#running === runningMax) return this.#timer.clear()
    // Never at once, so that the rest of a load is in the queue before the earliest start.
    const millis = Math.max(1, next.atMillis - this.#clock.currentTimeMillisUnsafe())
    this.#timer.setIn(Math.min(millis, sleepMillisMax))
  }

  #startDue(): void {
    const nowMillis = this.#clock.currentTimeMillisUnsafe()
    while (!this.#isStopped && this.#running < runningMax) {
      const next = this.#queue.peek()
      if (next === undefined || next.atMillis > nowMillis) break
      this.#queue.pop()
      const { wakeUp } = next
      if (next.atMillis !== wakeUp.queuedMillis) continue
      wakeUp.queuedMillis = Infinity
      if (wakeUp.atMillis === next.atMillis) this.#start(wakeUp)
      else if (wakeUp.atMillis === Infinity) this.#byKey.delete(wakeUp.key)
      else this.#move(wakeUp, wakeUp.atMillis)
    }
    this.#setTimer()
  }

  #start(wakeUp: WakeUp): void {
    const retries = wakeUp.failures > 0 ? 1 : 0
    if (this.#retrying + retries > retriesMax) return void this.#retries.push(wakeUp)
    wakeUp.isFixed = true
    this.#running++
    this.#retrying += retries
    this.#wake(wakeUp.key, wakeUp.isLoaded, (result) => {
      this.#running--
      this.#retrying -= retries
      const waiting = retries > 0 ? this.#retries.shift() : undefined
      if (waiting !== undefined) this.#move(waiting, waiting.atMillis)
      if (result === "failed")
        this.#move(wakeUp, this.#clock.currentTimeMillisUnsafe() + pauseMillis(++wakeUp.failures))
      else {
        this.#byKey.delete(wakeUp.key)
        this.replace(wakeUp.key, result)
      }
      this.#startDue()
    })
  }
}
