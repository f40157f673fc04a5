/** Says how old an answer was. Writer and readers share one process, and only the judge compares their times. */
import type { Acknowledged } from "../harness/keepRaising.ts"

/** A read that was answered. */
export interface Answer {
  readonly beganMillis: number
  readonly value: number
  /** Set by the gate only. */
  readonly isLocal?: boolean
  readonly claimedAgeMillis?: number
}

/** How long before the read began the first write that it missed was acknowledged; 0 if it missed none. */
const stalenessMillis = (writes: ReadonlyArray<Acknowledged>, { beganMillis, value }: Answer): number => {
  const missed = writes.find((write) => write.value > value)
  return Math.max(0, beganMillis - (missed?.atMillis ?? Infinity))
}

/** How one way to read did. */
export interface Verdict {
  readonly asked: number
  readonly served: number
  readonly tooOld: number
  /** Answers that were older than their own `age`. */
  readonly olderThanClaimed: number
  readonly worstMillis: number
}

/** Judges the answers of one way to read against its bound. */
export const judge = (
  writes: ReadonlyArray<Acknowledged>,
  {
    answers,
    asked,
    boundMillis
  }: { readonly answers: ReadonlyArray<Answer>; readonly asked: number; readonly boundMillis: number }
): Verdict => {
  const ages = answers.map((answer) => stalenessMillis(writes, answer))
  return {
    asked,
    served: answers.length,
    tooOld: ages.filter((age) => age > boundMillis).length,
    olderThanClaimed: ages.filter((age, index) => age > (answers[index]?.claimedAgeMillis ?? Infinity)).length,
    worstMillis: ages.reduce((worst, age) => Math.max(worst, age), 0)
  }
}
