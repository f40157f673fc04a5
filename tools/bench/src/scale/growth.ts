/** Compares the runs of an axis with each other and with the targets that all axes share. */
import type { Phase } from "./Axis.ts"

const growthMax = 15
/** A quarter of the interval at which leases are renewed. */
const stallMillisMax = 1000 / 4

/** Below this, one garbage collection decides the ratio. */
const comparableMillis = 100

/** A phase at one size. */
export interface ScaleRow extends Phase {
  readonly size: number
  /** The factor by which the processor time grew from the size before, for ten times the size. */
  readonly growth: number | undefined
}

/** The rows of runs whose sizes rise. */
export const withGrowth = (
  runs: ReadonlyArray<{ readonly size: number; readonly phases: ReadonlyArray<Phase> }>
): ReadonlyArray<ScaleRow> =>
  runs.flatMap(({ phases, size }, index) =>
    phases.map((phase) => {
      const smaller = runs[index - 1]
      const before = smaller?.phases.find(({ name }) => name === phase.name)
      if (smaller === undefined || before === undefined) return { ...phase, size, growth: undefined }
      const times = (phase.work ?? size) / (before.work ?? smaller.size)
      const growth = (phase.cpuMillis / before.cpuMillis) ** (1 / Math.log10(times))
      return { ...phase, size, growth }
    })
  )

/** The targets that a row misses. */
export const missedTargets = ({
  cpuMillis,
  growth = 0,
  missed = [],
  stallMillis = 0
}: ScaleRow): ReadonlyArray<string> => [
  ...missed,
  ...(growth > growthMax && cpuMillis > comparableMillis
    ? [`ten times the size cost ${growth.toFixed(1)} times the processor time; the target is ${growthMax}`]
    : []),
  ...(stallMillis > stallMillisMax
    ? [`the event loop stalled for ${stallMillis.toFixed(0)} ms; the target is ${stallMillisMax} ms`]
    : [])
]
