/**
 * When the vote of a failed agent moves, and to which spare. A move is two changes of the list: the failed voter goes, and the spare is added.
 * In the other order, the loss of the spare would cost the majority.
 */
import { listed, quorumSize } from "@coterie/election/rules"

import { type AgentList, hasVacancy, voterIds } from "../../../../runtime/agents/core/ownList.ts"

/** An agent that has just responded. */
export interface Candidate {
  readonly id: string
  readonly zone?: string | undefined
  /** It can write, is not drained, and would repair the platform as the leader. */
  readonly isFit: boolean
}

export interface VoteFacts {
  readonly leader: string
  readonly list: AgentList
  /** The voters that are dead or cannot vote, and those of them that have failed for `replaceAfter`. */
  readonly failing: ReadonlyArray<string>
  readonly overdue: ReadonlyArray<string>
  readonly candidates: ReadonlyArray<Candidate>
  /** Living members that have not responded, as those of earlier releases don't. */
  readonly silent: ReadonlyArray<string>
  /** Nodes that a restart, a decommission or a replacement is working on. */
  readonly busy: ReadonlyArray<string>
  readonly isPaused: boolean
}

/** Why a vote stays where it is. Without a `voter`, the vote is vacant. */
export interface VoteObstacle {
  readonly voter: string | undefined
  readonly problem: string
  readonly remedy: string
}

type VoteStep =
  /** The voter goes. Without one, the spare fills a vacancy. */
  | { readonly _tag: "Move"; readonly voter: string | undefined; readonly spare: string }
  /** A leader that cannot write could not use the next list. */
  | { readonly _tag: "Resign" }
  | ({ readonly _tag: "Blocked" } & VoteObstacle)

/** A vacancy is filled before the next voter goes. It is also filled during a pause, which would otherwise leave a move half done. */
export const nextVoteStep = (facts: VoteFacts): VoteStep | undefined => {
  const { busy, failing, isPaused, leader, list, overdue, silent } = facts
  const voter = hasVacancy(list) ? undefined : overdue.find((id) => !busy.includes(id))
  if (voter === undefined && !hasVacancy(list)) return undefined
  const blocked = (problem: string, remedy: string) => ({ _tag: "Blocked" as const, voter, problem, remedy })
  if (isPaused && voter !== undefined) return blocked("automatic moves are paused", "run coterie resume")
  if (silent.length > 0)
    return blocked(`${listed(silent)} did not respond`, "upgrade every agent of an earlier release")
  if (list.voters.length - failing.length < quorumSize(list.voters.length))
    return blocked("too few voters can store the change", `repair ${listed(failing)}`)
  const spare = bestSpare(facts)
  if (spare === undefined)
    return blocked(
      "no spare machine can take it",
      "add a machine with coterie join --like FILE, or undrain one"
    )
  return failing.includes(leader) ? { _tag: "Resign" } : { _tag: "Move", voter, spare }
}

/** Prefers the zone with the fewest working voters. */
const bestSpare = ({ busy, candidates, failing, list }: VoteFacts): string | undefined => {
  const voters = voterIds(list)
  const working = candidates.filter(({ id }) => voters.includes(id) && !failing.includes(id))
  const votersIn = ({ zone }: Candidate) => working.filter((voter) => voter.zone === zone).length
  return candidates
    .filter(({ id, isFit }) => isFit && !voters.includes(id) && !busy.includes(id))
    .toSorted((one, other) => votersIn(one) - votersIn(other) || (one.id < other.id ? -1 : 1))[0]?.id
}
