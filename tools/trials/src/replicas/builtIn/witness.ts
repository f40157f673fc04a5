/** Records the marks and deletions of a time in which no replica deserves a repair. */
import type { Mark, Noise } from "./core/judge.ts"
import type { Fleet } from "./Fleet.ts"

const linesOf = ({ machines }: Fleet): ReadonlyArray<string> =>
  machines.flatMap((machine) => machine.logged("replicas.mark"))

const markIn = (line: string): Mark => {
  const { group, reason, replica, time } = JSON.parse(line) as Record<keyof Mark | "group", string>
  return { replica: `${replica} of ${group}`, reason, time }
}

/** `disturb` may complete the record. If it rejects, the record still tells what the agents did. */
export const witness = async (
  fleet: Fleet,
  known: Pick<Noise, "fullDisks" | "story">,
  disturb: () => Promise<Partial<Noise> | void>
): Promise<void> => {
  const replicas = fleet.running
  const earlier = linesOf(fleet)
  let learned: Partial<Noise> | void = undefined
  try {
    learned = await disturb()
  } finally {
    fleet.noises.push({
      ...known,
      ...learned,
      marks: linesOf(fleet).flatMap((line) => (earlier.includes(line) ? [] : markIn(line))),
      deleted: replicas.flatMap(({ group, name, url }) => (fleet.hasData(url) ? [] : `${name} of ${group}`))
    })
  }
}

/** Records the marks that no `witness` has seen. */
export const witnessTheRest = (fleet: Fleet, story: string): void => {
  const seen = fleet.noises.flatMap(({ marks }) => marks)
  const isNew = ({ replica, time }: Mark) => !seen.some((one) => one.replica === replica && one.time === time)
  fleet.noises.push({ story, marks: linesOf(fleet).map(markIn).filter(isNew), deleted: [] })
}
