/**
 * When the entities of one shard are woken for their alarms.
 *
 * The deadlines stay in the user's database, and the entity decides whether its alarm is due. A wake-up only asks it.
 * Suppose that a load reads an auction's end at 12:00, while a bid moves that end to 12:05. The auction is woken at
 * 12:00 in vain, and names 12:05. So a load may add a wake-up or make one earlier, and needs no versions.
 *
 * Deadlines are times of day. Pauses are on the monotonic clock, so that setting the clock back does not prolong them.
 */
import { monotonicMillisOf } from "@coterie/membership"
import { type Alarm, makeAlarm } from "@coterie/membership/internal/alarm"
import type { Clock } from "effect"

import { EarliestFirst } from "../../core/EarliestFirst.ts"
import type { AlarmPlaces, Lane, Turn } from "./AlarmPlaces.ts"

/** How far ahead wake-ups are kept. A later load finds the others. */
export const horizonMillis = 600_000

/** The pause after a failure doubles with each failure in a row. */
export const pauseMillis = (failures: number): number => Math.min(1000 * 2 ** (failures - 1), 60_000)

/** Timers are monotonic, so the time of day is read again after this long, in case it has been set. */
const sleepMillisMax = 10_000

/** A write that has failed may have stored a deadline, so the next entity is built after this long without a call. */
const rebuildMillis = 1000

/** After an alarm that took this long, the key's next one is in the lane `slow`. */
const slowMillis = 1000

/** After so many wake-ups, timers and sockets get their turn. */
const perTurn = 5000

/** Where a wake-up's time comes from. With `load`, the entity may not know it. A `guess` need not be a deadline. */
export type Source = "entity" | "load" | "guess"

/** A wake-up while it runs. */
export interface Waking {
  readonly key: string
  readonly atMillis: number
  readonly source: Source
  /** The time that the key has got since it began, if any. */
  readonly movedMillis: number | undefined
  /** Earlier failures in a row. */
  readonly failures: number
}

/** Asks a key's entity. The result is its next deadline, which is infinite if it has none. */
export type Wake = (waking: Waking, done: (result: number | "failed") => void) => void

interface WakeUp extends Waking {
  /** Infinite once it has been cancelled. */
  atMillis: number
  /** The time of its entry in the queue, which is never later than `atMillis`. */
  queuedMillis: number
  source: Source
  lane: Lane
  /** `Turn`: it waits for a place. `Pause`: it has failed, and no call moves it. */
  state: "queued" | "running" | Turn | Pause
  movedMillis: number | undefined
  failures: number
}

interface Pause {
  /** Monotonic. */
  readonly atMillis: number
  readonly resume: () => void
}

const isPaused = ({ state }: WakeUp): boolean => typeof state === "object" && "resume" in state

export class WakeUps {
  readonly #clock: Clock.Clock
  readonly #places: AlarmPlaces
  readonly #wake: Wake
  readonly #byKey = new Map<string, WakeUp>()
  readonly #queue = new EarliestFirst<{ readonly atMillis: number; readonly wakeUp: WakeUp }>()
  readonly #pauses = new EarliestFirst<Pause>()
  readonly #timer: Alarm
  /** While a load runs: the keys whose deadline has changed since it began. */
  #changed: Set<string> | undefined
  #completeUntilMillis = Infinity
  #isStopped = false

  constructor(clock: Clock.Clock, places: AlarmPlaces, wake: Wake) {
    this.#clock = clock
    this.#places = places
    this.#wake = wake
    this.#timer = makeAlarm(clock, (nowMillis) => this.#startDue(nowMillis))
  }

  /** No deadline up to this time has been left out, in the last load or since, whatever the clock has shown. */
  get completeUntilMillis(): number {
    return this.#completeUntilMillis
  }

  /** The key's deadline, if it is within the horizon. */
  deadlineOf(key: string): number | undefined {
    const wakeUp = this.#byKey.get(key)
    return wakeUp?.source === "guess" ? undefined : wakeUp?.atMillis
  }

  /** Wakes the key at this time, unless it is woken earlier. */
  noLaterThan(key: string, atMillis: number, source: Source = "entity"): void {
    const known = this.#byKey.get(key)
    if (known?.state === "running") {
      if (source === "guess") known.movedMillis = atMillis
    } else if (atMillis < (known?.atMillis ?? Infinity))
      // The load may have read its row before that change, and would then close the entity for nothing.
      this.#set(key, atMillis, source === "load" && this.#changed?.has(key) === true ? "guess" : source)
  }

  /** Wakes the key at this time, and not earlier. */
  replace(key: string, atMillis: number): void {
    this.#changed?.add(key)
    const known = this.#byKey.get(key)
    if (known?.state === "running") known.movedMillis = atMillis
    else this.#set(key, atMillis, "entity")
  }

  /** Asks the key's next entity for its deadline, after a short pause. */
  rebuild(key: string): void {
    this.#pause(rebuildMillis, () => this.noLaterThan(key, this.#clock.currentTimeMillisUnsafe(), "guess"))
  }

  /** Ends the key's pause, and makes the next one short. */
  retryNow(key: string): void {
    const known = this.#byKey.get(key)
    if (known === undefined) return
    known.failures = 0
    if (isPaused(known)) this.#wait(known)
    this.#places.startWaiting()
  }

  /** Says whether a load is running. */
  setLoading(isLoading: boolean): void {
    this.#changed = isLoading ? new Set() : undefined
    if (isLoading) this.#completeUntilMillis = this.#clock.currentTimeMillisUnsafe() + horizonMillis
  }

  /** Starts no further alarm. */
  stop(): void {
    this.#isStopped = true
    this.#timer.clear()
    this.#places.startWaiting()
  }

  #set(key: string, given: number, source: Source, lane?: Lane): void {
    const nowMillis = this.#clock.currentTimeMillisUnsafe()
    const atMillis = given <= nowMillis + horizonMillis ? given : Infinity
    if (atMillis !== given) this.#completeUntilMillis = Math.min(this.#completeUntilMillis, given)
    let wakeUp = this.#byKey.get(key)
    if (this.#isStopped || (wakeUp === undefined ? atMillis === Infinity : isPaused(wakeUp))) return
    if (wakeUp === undefined) {
      wakeUp = {
        key,
        atMillis,
        queuedMillis: Infinity,
        source,
        lane: "prompt",
        state: "queued",
        movedMillis: undefined,
        failures: 0
      }
      this.#byKey.set(key, wakeUp)
    }
    wakeUp.source = source
    if (wakeUp.lane !== "slow") wakeUp.lane = lane ?? (source === "load" && atMillis < nowMillis ? "backlog" : "prompt")
    wakeUp.state = "queued"
    this.#move(wakeUp, atMillis)
  }

  /** A later time takes no new entry, so a deadline that every call extends costs no memory. */
  #move(wakeUp: WakeUp, atMillis: number): void {
    wakeUp.atMillis = atMillis
    if (atMillis === Infinity && wakeUp.queuedMillis === Infinity) this.#byKey.delete(wakeUp.key)
    if (atMillis >= wakeUp.queuedMillis) return
    wakeUp.queuedMillis = atMillis
    this.#queue.push({ atMillis, wakeUp })
    if (this.#queue.peek()?.wakeUp === wakeUp) this.#setTimer()
  }

  #pause(millis: number, resume: () => void): Pause {
    const pause = { atMillis: monotonicMillisOf(this.#clock) + millis, resume }
    this.#pauses.push(pause)
    if (this.#pauses.peek() === pause) this.#setTimer()
    return pause
  }

  #setTimer(): void {
    const millis = Math.min(
      (this.#queue.peek()?.atMillis ?? Infinity) - this.#clock.currentTimeMillisUnsafe(),
      (this.#pauses.peek()?.atMillis ?? Infinity) - monotonicMillisOf(this.#clock)
    )
    if (millis === Infinity || this.#isStopped) return this.#timer.clear()
    // Never at once, so that the rest of a load is in the queue before the earliest start.
    this.#timer.setIn(Math.min(Math.max(1, millis), sleepMillisMax))
  }

  #startDue(monotonicMillis: number): void {
    const nowMillis = this.#clock.currentTimeMillisUnsafe()
    for (let count = 0; count < perTurn; count++) {
      const pause = this.#pauses.peek()
      if (pause === undefined || pause.atMillis > monotonicMillis) break
      this.#pauses.pop()
      pause.resume()
    }
    for (let count = 0; count < perTurn; count++) {
      const next = this.#queue.peek()
      if (next === undefined || next.atMillis > nowMillis) break
      this.#queue.pop()
      const { wakeUp } = next
      if (next.atMillis !== wakeUp.queuedMillis) continue
      wakeUp.queuedMillis = Infinity
      if (wakeUp.atMillis === next.atMillis) this.#wait(wakeUp)
      else this.#move(wakeUp, wakeUp.atMillis)
    }
    this.#places.startWaiting()
    this.#setTimer()
  }

  /**
   * Outside the backlog, keys go in the order in which they began to wait, or a key that is far behind would always
   * win.
   */
  #wait(wakeUp: WakeUp): void {
    const turn: Turn = {
      atMillis: wakeUp.lane === "backlog" ? wakeUp.atMillis : monotonicMillisOf(this.#clock),
      isWanted: () => wakeUp.state === turn && !this.#isStopped,
      start: (release) => this.#start(wakeUp, release)
    }
    wakeUp.state = turn
    this.#places.add(wakeUp.lane, turn)
  }

  #start(wakeUp: WakeUp, release: () => void): void {
    const startMillis = monotonicMillisOf(this.#clock)
    wakeUp.state = "running"
    wakeUp.movedMillis = undefined
    this.#wake(wakeUp, (result) => {
      if (result === "failed") {
        wakeUp.lane = "slow"
        const pause = this.#pause(pauseMillis(++wakeUp.failures), () => wakeUp.state === pause && this.#wait(wakeUp))
        wakeUp.state = pause
      } else {
        const lane = monotonicMillisOf(this.#clock) - startMillis < slowMillis ? "prompt" : "slow"
        // A concurrent method may have set a deadline after the entity had answered.
        const nextMillis = Math.min(result, wakeUp.movedMillis ?? Infinity)
        this.#changed?.add(wakeUp.key)
        this.#byKey.delete(wakeUp.key)
        this.#set(wakeUp.key, nextMillis, nextMillis === result ? "entity" : "guess", lane)
      }
      release()
    })
  }
}
