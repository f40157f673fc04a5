/**
 * Which alarms of a kind may run in this process.
 *
 * After a restart, 100,000 alarms may be overdue, and each begins with a query. So only a few may be starting at a
 * time. But an alarm that waits 10 s for a dead endpoint puts no load on the database, and must not hold up other keys.
 * So an alarm counts as starting only briefly, and then only against the much higher limit of all that run.
 */
import { monotonicMillisOf } from "@coterie/membership"
import { type Alarm, makeAlarm } from "@coterie/membership/internal/alarm"
import type { Clock } from "effect"

import { EarliestFirst } from "../../core/EarliestFirst.ts"

/**
 * `backlog`: it was overdue when it was loaded. `slow`: its key's last alarm failed or took long. The lanes take turns,
 * so neither of these delays the alarms that are `prompt`.
 */
export type Lane = "prompt" | "backlog" | "slow"

const lanes: ReadonlyArray<Lane> = ["prompt", "backlog", "slow"]

const startingMillis = 250

/** The share of the limit that `backlog` and `slow` may use together. */
const lateShare = 0.75

/** An alarm that is due, and waits for a place. */
export interface Turn {
  /** The earliest of a lane starts first. */
  readonly atMillis: number
  readonly isWanted: () => boolean
  /** Must call `release` once, after it has returned. */
  readonly start: (release: () => void) => void
}

/** By clock, because each node of a test has its own. */
const shared = new WeakMap<Clock.Clock, Map<string, AlarmPlaces>>()

export class AlarmPlaces {
  readonly #clock: Clock.Clock
  readonly #limit: number
  readonly #startingMax: number
  readonly #timer: Alarm
  readonly #waiting = lanes.map(() => new EarliestFirst<Turn>())
  /** The oldest first. */
  readonly #starting = new Set<{ readonly untilMillis: number }>()
  #running = 0
  #runningLate = 0
  #lastLane = 0

  /** The places that all shards of this kind share. */
  static of(clock: Clock.Clock, kind: string, limit: number): AlarmPlaces {
    const ofKinds = shared.get(clock) ?? new Map<string, AlarmPlaces>()
    const name = `${limit} ${kind}`
    const places = ofKinds.get(name) ?? new AlarmPlaces(clock, limit)
    shared.set(clock, ofKinds.set(name, places))
    return places
  }

  private constructor(clock: Clock.Clock, limit: number) {
    this.#clock = clock
    this.#limit = limit
    this.#startingMax = Math.max(64, limit / 16)
    this.#timer = makeAlarm(clock, () => this.startWaiting())
  }

  /** Call `startWaiting` after the last. */
  add(lane: Lane, turn: Turn): void {
    this.#waiting[lanes.indexOf(lane)]?.push(turn)
  }

  startWaiting(): void {
    const nowMillis = monotonicMillisOf(this.#clock)
    for (const place of this.#starting) {
      if (place.untilMillis > nowMillis) break
      this.#starting.delete(place)
    }
    while (this.#running < this.#limit && this.#starting.size < this.#startingMax)
      if (!this.#startNext(nowMillis)) return this.#timer.clear()
    const [oldest] = this.#starting
    if (oldest === undefined) this.#timer.clear()
    else this.#timer.set(oldest.untilMillis)
  }

  #startNext(nowMillis: number): boolean {
    for (let step = 0; step < lanes.length; step++) {
      this.#lastLane = (this.#lastLane + 1) % lanes.length
      const late = lanes[this.#lastLane] === "prompt" ? 0 : 1
      const waiting = this.#waiting[this.#lastLane]
      while (waiting?.peek()?.isWanted() === false) waiting.pop()
      const turn = waiting?.peek()
      if (turn === undefined || (late > 0 && this.#runningLate >= this.#limit * lateShare)) continue
      waiting?.pop()
      const place = { untilMillis: nowMillis + startingMillis }
      this.#starting.add(place)
      this.#running++
      this.#runningLate += late
      turn.start(() => {
        this.#starting.delete(place)
        this.#running--
        this.#runningLate -= late
        this.startWaiting()
      })
      return true
    }
    return false
  }
}
