/**
 * Notices that the process stood still, even when no node had anything due: one watch for all nodes that share a clock.
 *
 * A watch per node would wake the process ten times a second for each of them, which costs more than the protocol
 * itself at rest.
 */
import type { Clock } from "effect"

import { makeAlarm, nextBeat } from "../platform/alarm.ts"
import { monotonicMillisOf } from "../platform/monotonicMillis.ts"

/** The watch polls this often, in ms. A poll that is delayed by more than this is late. */
const watchMillis = 100

/** One node's share in the watch. */
export interface StallWatcher {
  /** Ms for which the process has stood still until now; 0 when it has not. Says so again until the watch has polled. */
  readonly late: (nowMillis: number) => number
  readonly leave: () => void
}

/** Watches for a node; `stalled` hears when the watch itself is late. */
export const watchStalls = (clock: Clock.Clock, stalled: (millis: number) => void): StallWatcher => {
  const watch = watches.get(clock) ?? makeWatch(clock)
  watches.set(clock, watch)
  watch.join(stalled)
  return {
    late: (nowMillis) => lateBy(nowMillis - watch.dueMillis()),
    leave: () => watch.leave(stalled)
  }
}

const lateBy = (millis: number): number => (millis > watchMillis ? millis : 0)

type Check = (millis: number) => void

interface Watch {
  /** When the watch polls next, or should have polled. */
  readonly dueMillis: () => number
  readonly join: (check: Check) => void
  readonly leave: (check: Check) => void
}

const watches = new WeakMap<Clock.Clock, Watch>()

/** A watch that runs while somebody takes part. */
const makeWatch = (clock: Clock.Clock): Watch => {
  const nowMillis = () => monotonicMillisOf(clock)
  const checks = new Set<Check>()
  let dueMillis = Infinity
  const rest = (): void => {
    dueMillis = nextBeat(nowMillis(), watchMillis)
    alarm.set(dueMillis)
  }
  const alarm = makeAlarm(clock, () => {
    const millis = lateBy(nowMillis() - dueMillis)
    if (millis > 0) for (const check of checks) check(millis)
    if (checks.size > 0) rest()
  })

  return {
    dueMillis: () => dueMillis,
    join: (check) => {
      if (checks.size === 0) rest()
      checks.add(check)
    },
    leave: (check) => {
      checks.delete(check)
      if (checks.size > 0) return
      alarm.clear()
      dueMillis = Infinity
    }
  }
}
