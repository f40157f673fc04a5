/** Smooths loads and rounds sizes, so that noise causes neither moves nor reports. */
import type { NodeReport } from "../../model/nodeCalls.ts"

type Load = Readonly<Record<string, number>>

export interface SteadyLoad {
  readonly average: Load
  /** What the coordinator plans with. It changes only when the average has left it clearly. */
  readonly reported: Load
}

/** The weight of the newest reading. */
const weight = 0.1
const tolerance = 0.2

export const steadyLoad = (before: SteadyLoad | undefined, reading: Load): SteadyLoad => {
  if (before === undefined) return { average: reading, reported: reading }
  const averages = Object.entries(reading).map(([kind, load]) => {
    const last = before.average[kind] ?? load
    return [kind, last + weight * (load - last)] as const
  })
  const hasChanged = averages.some(([kind, load]) => {
    const reported = before.reported[kind]
    return reported === undefined || Math.abs(load - reported) > tolerance * reported
  })
  const average = Object.fromEntries(averages)
  return { average, reported: hasChanged ? average : before.reported }
}

/** A disk as its node reports it. Free space is rounded down to 0.1 % of the disk, so that most writes change no report. */
export const roundedDisk = ({ freeBytes, totalBytes }: NonNullable<NodeReport["disk"]>) => {
  const step = totalBytes / 1000
  return { totalBytes, freeBytes: Math.floor(Math.floor(freeBytes / step) * step) }
}

/** A size as its node reports it: rounded up, by at most 3 %. */
export const roundedSize = (bytes: number | undefined): number | undefined => {
  if (bytes === undefined) return undefined
  const step = 2 ** Math.max(0, Math.floor(Math.log2(bytes)) - 5)
  return Math.ceil(bytes / step) * step
}

/**
 * A process's memory as its node reports it. It rises and falls with each collection of garbage, so only a clear change
 * counts.
 */
export const steadyMemory = (reported: number | undefined, bytes: number | undefined): number | undefined =>
  reported !== undefined && bytes !== undefined && Math.abs(bytes - reported) <= tolerance * reported ? reported : bytes
