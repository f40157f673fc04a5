/** When it is a problem that the agents have no leader, and what to do then. */
import { listed } from "@coterie/election/rules"

/** The agents' election may take this long: votes on loan expire, and then a bid needs a few heartbeats. */
export const electionMillis = (times: {
  readonly leaseMillis: number
  readonly heartbeatMillis: number
}): number => times.leaseMillis + 3 * times.heartbeatMillis

/** The agents have no leader: for want of a majority, or for longer than an election takes. */
export interface NoLeader {
  /** Voters that answer, and how many a majority takes. */
  readonly alive: number
  readonly needed: number
  /** A store decides who leads; `alive` is then 1 while the store answers. */
  readonly electsByStore?: boolean
  /** Voters that are gone. */
  readonly missing: ReadonlyArray<string>
}

/** Any `count` of the names: "n2 or n3", "2 of n2, n3 and n4", or "n2 and n3" if all are needed. */
const someOf = (names: ReadonlyArray<string>, count: number): string => {
  if (count >= names.length) return listed(names)
  return count === 1 ? listed(names, "or") : `${count} of ${listed(names)}`
}

/** The problem and its remedy. `running` are gone voters whose process runs: they need no start, and have a sentence of their own. */
export const leaderless = (
  { alive, electsByStore = false, missing, needed }: NoLeader,
  running: ReadonlyArray<{ readonly id: string }>
): ReadonlyArray<string> => {
  if (electsByStore && alive < needed)
    return [
      "the agents have no leader, as their lease store does not answer or refuses them: run coterie why leader, which shows the error"
    ]
  const inquire = "run coterie why leader, which shows what each voter is waiting for"
  if (alive >= needed) return [`the agents have no leader, though enough of them answer: ${inquire}`]
  const stopped = missing.filter((voter) => running.every(({ id }) => id !== voter))
  const count = needed - alive - (missing.length - stopped.length)
  if (count <= 0) return []
  const remedy = stopped.length === 0 ? inquire : `start ${someOf(stopped, count)}`
  return [
    `the agents have no leader, as ${alive} of them ${alive === 1 ? "answers" : "answer"} and ${needed} are needed: ${remedy}`
  ]
}
