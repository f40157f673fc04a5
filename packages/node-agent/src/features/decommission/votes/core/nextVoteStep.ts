/** Decides when a vote moves, and to which spare. `moveVotes.ts` explains the rules. */
import { listed, quorumSize } from "@coterie/election/rules"

import { crowdedZone } from "../../../../core/crowdedZone.ts"
import { type AgentList, hasSurplus, hasVacancy, voterIds } from "../../../../peers/agents/core/ownList.ts"

/** An agent that has just responded. */
export interface Candidate {
  readonly id: string
  readonly zone?: string | undefined
  /** It can write, is not drained, and would repair the platform as the leader. */
  readonly isFit: boolean
  /** The agents have chosen it for a vote, and no operator has. */
  readonly isSpare?: boolean | undefined
}

export interface VoteFacts {
  readonly leader: string
  readonly list: AgentList
  /** The voters that are dead or cannot vote, and those of them that have failed for `replaceAfter`. */
  readonly failing: ReadonlyArray<string>
  readonly overdue: ReadonlyArray<string>
  /** The agents that have been up for `replaceAfter`. */
  readonly steady: ReadonlyArray<string>
  readonly candidates: ReadonlyArray<Candidate>
  /** Living members that have not responded. */
  readonly unreachable: ReadonlyArray<string>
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
  /** The voter goes, if the spare is ready to follow. A spare alone is added, and a voter alone is a surplus. */
  | { readonly _tag: "Move"; readonly voter: string | undefined; readonly spare: string | undefined }
  /** A leader that cannot write could not use the next list. */
  | { readonly _tag: "Resign" }
  | ({ readonly _tag: "Blocked" } & VoteObstacle)

export const nextVoteStep = (facts: VoteFacts): VoteStep | undefined => {
  const { busy, failing, isPaused, leader, list, overdue, unreachable } = facts
  if (hasSurplus(list)) return { _tag: "Move", voter: surplusVoter(facts), spare: undefined }
  const voter = hasVacancy(list) ? undefined : overdue.find((id) => !busy.includes(id))
  if (voter === undefined && !hasVacancy(list)) return stepForZones(facts)
  const blocked = (problem: string, remedy: string) => ({ _tag: "Blocked" as const, voter, problem, remedy })
  if (isPaused && voter !== undefined) return blocked("automatic moves are paused", "run coterie resume")
  if (unreachable.length > 0)
    return blocked(
      `${listed(unreachable)} did not respond`,
      "check that every agent can be reached, and has the feature decommission"
    )
  if (list.voters.length - failing.length < quorumSize(list.voters.length))
    return blocked("too few voters can store the change", `repair ${listed(failing)}`)
  const spare = sparesOf(facts)[0]?.id
  if (spare === undefined)
    return blocked("no spare machine can take it", "add a machine with coterie join --like FILE, or undrain one")
  return failing.includes(leader) ? { _tag: "Resign" } : { _tag: "Move", voter, spare }
}

const workingVoters = ({ candidates, failing, list }: VoteFacts): ReadonlyArray<Candidate> =>
  candidates.filter(({ id }) => voterIds(list).includes(id) && !failing.includes(id))

const votersIn = (zone: string | undefined, facts: VoteFacts): number =>
  workingVoters(facts).filter((voter) => voter.zone === zone).length

/** Those in the zone with the fewest working voters come first. */
const sparesOf = (facts: VoteFacts): ReadonlyArray<Candidate> =>
  facts.candidates
    .filter(({ id, isFit }) => isFit && !voterIds(facts.list).includes(id) && !facts.busy.includes(id))
    .toSorted((one, other) => votersIn(one.zone, facts) - votersIn(other.zone, facts) || (one.id < other.id ? -1 : 1))

/** Only a vote that the agents have put into a crowded zone moves on, and only while all is well. */
const stepForZones = (facts: VoteFacts): VoteStep | undefined => {
  const { busy, candidates, isPaused, list, unreachable, steady } = facts
  const voters = workingVoters(facts).filter(({ id }) => !busy.includes(id))
  if (list.moved === undefined || isPaused || unreachable.length > 0 || voters.length < list.voters.length)
    return undefined
  const crowded = crowdedZone(
    voters.map(({ zone }) => zone),
    candidates.map(({ zone }) => zone)
  )
  if (crowded === undefined || !voters.some(({ isSpare, zone }) => isSpare === true && zone === crowded))
    return undefined
  const spare = sparesOf(facts).find(
    ({ id, zone }) => steady.includes(id) && zone !== undefined && votersIn(zone, facts) + 1 < votersIn(crowded, facts)
  )
  return spare && { _tag: "Move", voter: undefined, spare: spare.id }
}

/** One that has failed, or else one of the fullest zone, and there a spare. The leader stays. */
const surplusVoter = (facts: VoteFacts): string | undefined => {
  const rankOf = ({ isSpare, zone }: Candidate) => 2 * votersIn(zone, facts) + Number(isSpare === true)
  const working = workingVoters(facts)
    .toSorted((one, other) => rankOf(other) - rankOf(one))
    .map(({ id }) => id)
  return [...voterIds(facts.list).filter((id) => !working.includes(id)), ...working].find((id) => id !== facts.leader)
}
