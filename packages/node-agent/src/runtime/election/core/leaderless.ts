/** When it is a problem that the agents have no leader, and what to do then. */
import { listed, rule } from "@coterie/election/rules"

/** The agents' election may take this long: votes on loan expire, and then a bid needs a few heartbeats. */
export const electionMillis = (times: { readonly leaseMillis: number; readonly heartbeatMillis: number }): number =>
  times.leaseMillis + 3 * times.heartbeatMillis

/** The agents have no leader: for want of a majority, or for longer than an election takes. */
export interface NoLeader {
  /** Voters that answer, and how many a majority takes. */
  readonly alive: number
  readonly needed: number
  /** A store decides who leads; `alive` is then 1 while the store answers. */
  readonly electsByStore?: boolean
  /** Voters that are gone. */
  readonly missing: ReadonlyArray<string>
  /** Whether `coterie recover-quorum` works with these agents. */
  readonly isRecoverable?: boolean
}

/** Any `count` of the names: "n2 or n3", "2 of n2, n3 and n4", or "n2 and n3" if all are needed. */
const someOf = (names: ReadonlyArray<string>, count: number): string => {
  if (count >= names.length) return listed(names)
  return count === 1 ? listed(names, "or") : `${count} of ${listed(names)}`
}

const inquire = "run coterie why leader, which shows what each voter is waiting for"

const explain = (
  { alive, electsByStore = false, isRecoverable = false, missing, needed }: NoLeader,
  running: ReadonlyArray<{ readonly id: string }>
) => {
  if (electsByStore && alive < needed)
    return {
      why: "as their lease store does not answer or refuses them",
      remedy: "run coterie why leader, which shows the error"
    }
  if (alive >= needed) return { why: "though enough of them answer", remedy: inquire }
  const stopped = missing.filter((voter) => running.every(({ id }) => id !== voter))
  const count = needed - alive - (missing.length - stopped.length)
  if (count <= 0) return undefined
  const orRecover = isRecoverable
    ? `; if ${stopped.length === 1 ? "it is" : "they are"} gone for good, run coterie recover-quorum`
    : ""
  return {
    why: `as ${alive} of them ${alive === 1 ? "answers" : "answer"} and ${needed} are needed`,
    remedy: stopped.length === 0 ? inquire : `start ${someOf(stopped, count)}${orRecover}`
  }
}

interface ElectionFacts {
  readonly noLeader: NoLeader | undefined
  /** Gone voters whose process is running. They need no start, and have a finding of their own. */
  readonly running: ReadonlyArray<{ readonly id: string }>
}

export const noLeaderRule = rule({
  code: "agent.noLeader",
  level: "problem",
  detect: ({ noLeader, running }: ElectionFacts) => {
    const found = noLeader && explain(noLeader, running)
    return found === undefined ? [] : [{ members: [], ...found }]
  },
  summary: ({ why }) => `the agents have no leader, ${why}`,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning:
      "The agents have no leader, so they neither balance nor accept drains, pins and decommissions. The engine keeps serving.",
    seen: "Fewer than a majority of the voters respond, the lease store fails, or an election takes longer than a lease and three heartbeats.",
    remedy:
      "Start the missing agents, or fix the lease store. `coterie why leader` shows what each voter is waiting for. If most voters are gone for good, run `coterie recover-quorum`."
  }
})
