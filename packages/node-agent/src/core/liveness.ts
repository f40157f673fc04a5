/**
 * Whether this process is live: its event loop is running, and each of its loops has ticked recently.
 *
 * It judges only this process. A probe that also failed for unhealthy peers would get healthy nodes restarted.
 */

/** Lag of the event loop from which the process counts as stuck. */
export const lagMillisMax = 5_000

/** What one loop was seen to do. */
export interface LoopObservation {
  readonly name: string
  /** Longest time without a step. */
  readonly idleMillisMax: number
  readonly steps: number
  /** When the count was last seen to rise, or when watching began. */
  readonly movedAtMillis: number
}

/**
 * Starts watching a loop that makes a step each interval. The loop may be idle for three intervals or the permitted
 * event loop lag, whichever is longer, plus `stepMillisMax`: the time that one step may wait for another system.
 */
export const watchLoop = (
  name: string,
  { intervalMillis, stepMillisMax }: { readonly intervalMillis: number; readonly stepMillisMax: number },
  nowMillis: number
): LoopObservation => ({
  name,
  idleMillisMax: Math.max(3 * intervalMillis, lagMillisMax) + stepMillisMax,
  steps: 0,
  movedAtMillis: nowMillis
})

/** Notes how many steps the loop has made. */
export const seeLoop = (observation: LoopObservation, steps: number, nowMillis: number): LoopObservation =>
  steps === observation.steps ? observation : { ...observation, steps, movedAtMillis: nowMillis }

/** Leaves out a time in which the whole process waited for the processor: no loop could make a step then. */
export const excuseLag = (observation: LoopObservation, lagMillis: number): LoopObservation => ({
  ...observation,
  movedAtMillis: observation.movedAtMillis + lagMillis
})

/** One part of the process, and whether it works. */
export interface LivenessCheck {
  readonly name: string
  readonly ok: boolean
}

/** One check for the event loop, and one for each loop. The current lag counts against the event loop alone. */
export const judgeLiveness = (
  loops: ReadonlyArray<LoopObservation>,
  lagMillis: number,
  nowMillis: number
): ReadonlyArray<LivenessCheck> => [
  { name: "event-loop", ok: lagMillis < lagMillisMax },
  ...loops.map(({ movedAtMillis, name, idleMillisMax }) => ({
    name: `loop.${name}`,
    ok: nowMillis - Math.max(0, lagMillis) - movedAtMillis <= idleMillisMax
  }))
]
