/**
 * Gives the protocol core its time: one event at a time, one alarm, and a watch on the event loop. Decides nothing.
 *
 * It runs without fibers: an event costs 0.4 us here, and 7 us with the `driveCore` of elections and shards. A ping
 * costs 0.8 us.
 */
import { type Clock, Effect, type Fiber } from "effect"

import { makeAlarm } from "../platform/alarm.ts"
import { monotonicMillisOf } from "../platform/monotonicMillis.ts"
import { nextDeadlineMillis, step } from "./core/swim.ts"
import type { SwimEffect, SwimEvent, SwimState } from "./core/swimState.ts"
import { type StallWatcher, watchStalls } from "./stallWatch.ts"

/** Probes can be 45 s apart. The loop ticks meanwhile, so that an agent can tell rest from a hang. */
const restMillisMax = 1000

/** Runs an effect beside the others. */
export type RunFork = <A>(effect: Effect.Effect<A>) => Fiber.Fiber<A>

export interface DriverParts {
  readonly state: SwimState
  readonly clock: Clock.Clock
  readonly random: () => number
  /** Starts a fiber that `stop` ends; nobody else has to know it. */
  readonly run: RunFork
  readonly perform: (effect: Exclude<SwimEffect, { _tag: "DrainInbox" }>) => void
  /** Lets the packets in that wait in the sockets. */
  readonly drain: Effect.Effect<void>
  /** Called after every step. */
  readonly settled: () => void
  /** Called after every step that a timer began, also a late one, with the time that it took in ms. */
  readonly ticked: (tookMillis: number) => void
  /** Called when a step throws. The node continues with the next event. */
  readonly died: (defect: unknown) => void
}

/** Runs a core in real time. */
export interface SwimDriver {
  /** Applies an event now, or right after the one that is being applied. */
  readonly dispatch: (event: SwimEvent) => void
  readonly nowMillis: () => number
  /** Sets the first alarm. */
  readonly start: () => void
  /** Ignores every event from now on. */
  readonly stop: () => void
}

export const makeSwimDriver = (parts: DriverParts): SwimDriver => {
  const { clock, random, run, state } = parts
  const nowMillis = () => monotonicMillisOf(clock)
  let isDraining = false
  let isStopped = false
  let tickedMillis = nowMillis()
  let watcher: StallWatcher | undefined

  const apply = (event: SwimEvent): void => {
    for (const effect of step(state, event, nowMillis(), random)) {
      if (effect._tag === "DrainInbox") drainInbox()
      else parts.perform(effect)
    }
  }
  const queue = makeEventQueue((event) => attempt(parts, () => apply(event)))

  const dispatch = (event: SwimEvent): void => {
    if (isStopped) return
    if (queue.isBusy()) return queue.add(event)
    // What comes before the late watch tells of a stall as well as the watch would.
    const millis = watcher?.late(nowMillis()) ?? 0
    if (millis > 0) queue.add({ _tag: "Stalled", millis })
    queue.add(event)
    queue.run()
    attempt(parts, parts.settled)
    setAlarm()
  }

  /** A process that stalls all the time gets only late ticks, which count as progress too. */
  const tick = (stalledMillis: number): void => {
    const startMillis = nowMillis()
    tickedMillis = startMillis
    dispatch(stalledMillis > 0 ? { _tag: "Stalled", millis: stalledMillis } : { _tag: "Tick" })
    attempt(parts, () => parts.ticked(nowMillis() - startMillis))
  }

  const drainInbox = (): void => {
    isDraining = true
    alarm.clear()
    const drained = Effect.sync(() => {
      isDraining = false
      tick(0)
    })
    run(Effect.ensuring(parts.drain, drained))
  }

  const dueMillis = (): number => Math.min(nextDeadlineMillis(state), tickedMillis + restMillisMax)

  const setAlarm = (): void => {
    if (!isDraining && !isStopped) alarm.set(dueMillis())
  }

  const ring = (): void => {
    const startMillis = nowMillis()
    const stalledMillis = watcher?.late(startMillis) ?? 0
    if (stalledMillis === 0 && dueMillis() > startMillis) return setAlarm()
    tick(stalledMillis)
  }
  const alarm = makeAlarm(clock, ring)

  const start = (): void => {
    watcher = watchStalls(clock, tick)
    setAlarm()
  }

  const stop = (): void => {
    isStopped = true
    alarm.clear()
    watcher?.leave()
  }
  return { dispatch, nowMillis, start, stop }
}

/** A defect in one step must not prevent the next step. */
const attempt = ({ died }: Pick<DriverParts, "died">, act: () => void): void => {
  try {
    act()
  } catch (defect) {
    died(defect)
  }
}

/** Applies events in order, one at a time. An event that arrives during a step waits until that step ends. */
const makeEventQueue = (apply: (event: SwimEvent) => void) => {
  const waiting: Array<SwimEvent> = []
  let isBusy = false
  return {
    isBusy: () => isBusy,
    add: (event: SwimEvent): void => void waiting.push(event),
    run: (): void => {
      isBusy = true
      for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) apply(next)
      isBusy = false
    }
  }
}
