/** Smooths a replica's load, so that noise causes neither moves nor reports. */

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
