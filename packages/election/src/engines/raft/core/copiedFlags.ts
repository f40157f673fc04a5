/** Which flags a new replica takes from its group's voters. */
import type { CopiedFlag } from "../../../GroupMembers.ts"

/** One flag of a Go program, without its dashes. A switch has no value, unless it was written as `-fk=true`. */
export interface Flag {
  readonly name: string
  readonly value: string | undefined
}

const flagPattern = /^--?([a-z][\w.-]*)(?:=(.*))?$/is

/**
 * All flags among arguments that have no positional one. We don't know every flag, so a word that is no flag is the
 * value of the flag before it. After a flag that is known to take a value, any word is.
 */
export const parseFlags = (
  words: ReadonlyArray<string>,
  takesValue: (name: string) => boolean
): ReadonlyArray<Flag> => {
  const flags: Array<Flag> = []
  for (let index = 0; index < words.length; index += 1) {
    const [, name, attached] = flagPattern.exec(words[index] ?? "") ?? []
    if (name === undefined) continue
    const next = words[index + 1] ?? "--"
    const isValueNext = attached === undefined && next !== "--" && (takesValue(name) || !flagPattern.test(next))
    if (isValueNext) index += 1
    flags.push({ name, value: isValueNext ? next : attached })
  }
  return flags
}

/** The name and the argument of a flag, with the engine's usual dashes. */
export const spelled = (dashes: string, { name, value }: Flag): Pick<CopiedFlag, "argument" | "name"> => ({
  name: dashes + name,
  argument: value === undefined ? dashes + name : `${dashes}${name}=${value}`
})

/** A voter whose flags a new replica could take. */
export interface Candidate {
  readonly flags: ReadonlyArray<CopiedFlag>
  /** Its command line came from `startCommand` or `replicaCommand`. */
  readonly hasJoined: boolean
}

const keyOf = ({ flags }: Candidate): string => JSON.stringify(flags.map(({ argument }) => argument).toSorted())

/**
 * The voter with the most usual flags, so that an experiment on one member does not spread; if there is a tie, the one
 * with more flags. A voter that joined with only the basic flags may have lost the others, so it counts only if no
 * other voter is left.
 */
export const chooseModel = <Voter extends Candidate>(voters: ReadonlyArray<Voter>): Voter | undefined => {
  const complete = voters.filter(({ flags, hasJoined }) => !hasJoined || flags.some(({ kind }) => kind !== "basic"))
  const [largest] = [...Map.groupBy(complete.length > 0 ? complete : voters, keyOf).values()].toSorted(
    (one, other) => other.length - one.length || (other[0]?.flags.length ?? 0) - (one[0]?.flags.length ?? 0)
  )
  return largest?.[0]
}
