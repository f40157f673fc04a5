/** Which agents vote after the loss of a majority: rule 7 of `@coterie/election/internal/core/voterList`. */
import { clockTerm, inSeconds, millisTermMin } from "@coterie/election/internal/core/clockTerm"
import { holdsVote } from "@coterie/election/internal/core/voterList"
import { listed, quorumSize } from "@coterie/election/rules"

import { type AgentList, stillLost, voterIds } from "../../../peers/agents/core/ownList.ts"

/** What a surviving agent has just said about itself. */
export interface Survivor {
  readonly id: string
  readonly address?: string | undefined
  readonly list: AgentList
  /** The highest term, promise or version of the list that it knows. */
  readonly highest: number
  readonly leader?: string | undefined
  /** The name of its state directory, if it votes under its list. */
  readonly folder?: string | undefined
  readonly isDraining: boolean
}

export interface RecoveryFacts {
  /** The agent that was asked. It is among the survivors. */
  readonly self: string
  readonly survivors: ReadonlyArray<Survivor>
  /** The members that are alive or suspect, whether or not they have responded. */
  readonly living: ReadonlyArray<string>
}

export interface RecoveryPlan {
  /** The newest list that a survivor has. */
  readonly before: AgentList
  /** The voters that hold a copy of the leader's note. Only they may elect the first leader. */
  readonly keepers: ReadonlyArray<Survivor>
  /** Agents without a vote, which that leader adds one at a time. */
  readonly appointees: ReadonlyArray<string>
  readonly lost: ReadonlyArray<string>
}

/** The plan, or the list of a recovery that has already happened, or why there can be none. */
export const planRecovery = ({
  living,
  self,
  survivors
}: RecoveryFacts): RecoveryPlan | { readonly recovered: AgentList } | { readonly refusal: string } => {
  const before = survivors.map(({ list }) => list).reduce((a, b) => (b.version > a.version ? b : a))
  const voters = voterIds(before)
  const keepers = survivors.filter(({ folder, id }) => folder !== undefined && holdsVote(before, id, folder, true))
  const leader = survivors.find((one) => one.leader !== undefined)?.leader
  if (leader !== undefined || keepers.length >= quorumSize(voters.length)) {
    if (stillLost(before).length > 0) return { recovered: before }
    return {
      refusal:
        leader === undefined
          ? `${keepers.length} of the ${voters.length} voters respond, which is a majority; coterie why leader shows what they are waiting for`
          : `the agents have a leader, ${leader}; take a dead voter out with coterie replace or decommission`
    }
  }
  const unclear = voters.filter((id) => living.includes(id) && survivors.every((one) => one.id !== id))
  if (unclear.length > 0)
    return {
      refusal: `${listed(unclear)} did not respond, but may be alive; try again in a few seconds`
    }
  const others = survivors.filter((one) => !keepers.includes(one) && !one.isDraining && one.id !== self)
  const candidates = [...(keepers.some(({ id }) => id === self) ? [] : [self]), ...others.map(({ id }) => id)]
  return {
    before,
    keepers,
    appointees: candidates.slice(0, voters.length - keepers.length),
    lost: voters.filter((id) => keepers.every((one) => one.id !== id))
  }
}

/**
 * The lost voters would need months of elections, at one a second, to get this far. It is small enough for a hundred
 * recoveries before a new voter takes a term for a corrupt one.
 */
const leap = 10_000_000

/**
 * One number is the new version and the floor of the terms. `random`, from 0 to 1, keeps two recoveries at once from
 * giving one version to two lists. The lost voters stay peers, so that they get the list as soon as they return.
 */
export const recoveredList = (
  { before, keepers, lost }: RecoveryPlan,
  voters: AgentList["voters"],
  survivors: ReadonlyArray<Survivor>,
  { random, wallMillis }: { readonly random: number; readonly wallMillis: number }
): AgentList => {
  const known = Math.max(...survivors.map(({ highest }) => highest))
  // Only a voter remembers the terms after a restart. Without one, they may have counted milliseconds.
  const last = keepers.length > 0 ? known : Math.max(known, 1000 * Math.max(inSeconds(known), clockTerm(wallMillis)))
  const term = last + (leap + Math.floor(random * leap)) * (last < millisTermMin ? 1 : 1000)
  // A configuration need not list its own agent.
  const unlisted = survivors.filter(
    ({ id }) => voters.some((voter) => voter.id === id) && before.peers.every((peer) => peer.id !== id)
  )
  return {
    version: term,
    peers: [...before.peers, ...unlisted.map(({ address, id }) => ({ id, address }))],
    voters,
    ...(before.moved && { moved: { ...before.moved, former: [...before.moved.former, ...lost] } }),
    recovery: {
      term,
      lost: [...new Set([...stillLost(before), ...lost])],
      votersBefore: Math.max(
        before.voters.length,
        stillLost(before).length > 0 ? (before.recovery?.votersBefore ?? 0) : 0
      )
    }
  }
}

/** What the operator gives up. */
export const describePlan = ({ appointees, keepers, lost }: RecoveryPlan): ReadonlyArray<string> => {
  const kept = keepers.map(({ id }) => id)
  return [
    `the agents give up the ${lost.length === 1 ? "vote" : "votes"} of ${listed(lost)}, and only ${listed([...kept, ...appointees])} will vote`,
    kept.length === 0
      ? "no voter has survived, so all drains, pins, operations and the list of groups are lost"
      : `drains, pins, operations and the list of groups go on from the ${kept.length === 1 ? "copy" : "copies"} on ${listed(kept)}, which may lack the latest changes`,
    "make sure that the lost machines are down: if they are only cut off, both sides have a leader until they meet again"
  ]
}

/** How the operator gets the lost votes back. */
export const nextSteps = (lost: ReadonlyArray<string>): ReadonlyArray<string> =>
  lost.map(
    (id) =>
      `if ${id} is gone for good, start a new agent and run coterie replace ${id} --with NEW --dead; if it returns first, it gets its vote back`
  )
