/** The next list of agents: peers are added and dropped around the changes of the voters. */
import { nextVoters, type VoterChanges, type VoterReport } from "@coterie/election/internal/core/voterList"
import { quorumSize } from "@coterie/election/rules"

import { type AgentList, hasVacancy, type OwnList, voterIds } from "../../../peers/agents/core/ownList.ts"

export interface ListChanges extends VoterChanges {
  readonly reports: ReadonlyMap<
    string,
    VoterReport & { readonly address?: string | undefined; readonly isSpare?: boolean | undefined }
  >
  /** The agents that must be among the peers, with their addresses. */
  readonly newcomers: AgentList["peers"]
  /** Agents that are alive or suspect. */
  readonly living: ReadonlyArray<string>
  /** A voter that loses its vote to a spare, and stays a peer. */
  readonly failed?: string | undefined
  /** An agent that gets a vote beyond the wanted number, until another voter has gone. */
  readonly extra?: string | undefined
  /** The agents fill vacancies by themselves. */
  readonly movesVotes?: boolean | undefined
}

/**
 * Whether every majority of the next voters is one of the present voters too, so that no note can stay behind. Such a
 * change must not wait for the notes: a new note waits for every voter, also for the dead one that the change removes.
 */
export const keepsMajorities = (list: AgentList, next: AgentList): boolean =>
  quorumSize(next.voters.length) >= quorumSize(list.voters.length) &&
  voterIds(next).every((id) => voterIds(list).includes(id))

/** Undefined if nothing can change now. A configured list is first stored as it is. */
export const nextList = ({ list, version }: OwnList, changes: ListChanges): AgentList | undefined => {
  const { leader, leaving, living, newcomers, reports } = changes
  const next = { ...list, version: version + 1 }
  const voters = list.voters.length === 0 ? undefined : nextVoters(list, voterChanges(list, changes))
  if (list.version === 0) {
    if (voters === undefined && list.voters.length > 0) return undefined
    // A configuration need not list its own agent.
    const own = list.peers.some(({ id }) => id === leader)
      ? []
      : [{ id: leader, address: reports.get(leader)?.address }]
    return { ...next, peers: [...list.peers, ...own], voters: voters ?? [] }
  }
  const isGone = (id: string) =>
    leaving.some((one) => one.id === id) &&
    !living.includes(id) &&
    !(voters ?? list.voters).some((one) => one.id === id)
  const added = newcomers.filter(
    ({ address, id }) => !list.peers.some((one) => one.id === id && one.address === address)
  )
  const kept = list.peers.filter(({ id }) => !isGone(id) && !added.some((one) => one.id === id))
  const isSame = voters === undefined && added.length === 0 && kept.length === list.peers.length
  if (isSame) return undefined
  const moved = voters && movedAfter(list, voters, changes)
  return { ...next, peers: [...kept, ...added], voters: voters ?? list.voters, ...(moved && { moved }) }
}

/** The former voters, except those that an operator has named as the successor of a voter. */
const formerVoters = (list: AgentList, { leaving }: ListChanges): ReadonlyArray<string> =>
  (list.moved?.former ?? []).filter(
    (former) => !leaving.some(({ id, successor }) => successor === former && voterIds(list).includes(id))
  )

/** Spares and former voters only fill vacancies. */
const voterChanges = (list: AgentList, changes: ListChanges): VoterChanges => {
  const { extra, failed, leaving, reports } = changes
  const former = formerVoters(list, changes)
  const eligible = [...reports].filter(
    ([id, { isSpare = false }]) =>
      hasVacancy(list) || id === extra || voterIds(list).includes(id) || !(isSpare || former.includes(id))
  )
  return {
    ...changes,
    reports: new Map(eligible),
    leaving: failed === undefined ? leaving : [...leaving, { id: failed }]
  }
}

/**
 * The list shares 32 KiB with the operators' decisions. A former voter that is forgotten and returns becomes an
 * additional voter.
 */
const formerMax = 32

/** Only operators change the wanted number: by taking a voter out, or by adding one while there is no vacancy. */
const movedAfter = (list: AgentList, voters: AgentList["voters"], changes: ListChanges): AgentList["moved"] => {
  const isOut = (id: string) => !voters.some((voter) => voter.id === id)
  const removed = voterIds(list).filter(isOut)
  const ordered = removed.filter((id) => changes.leaving.some((one) => one.id === id))
  // A voter with a new state directory goes in order to be added again. It may die before that, or another vote may move.
  const returns = removed.some((id) => {
    const report = changes.reports.get(id)
    return !ordered.includes(id) && (report?.folder !== undefined || report?.votes === false)
  })
  const leavesVacancy = changes.failed !== undefined || (returns && changes.movesVotes === true)
  if (list.moved === undefined && !leavesVacancy) return undefined
  const wanted = (list.moved?.wanted ?? list.voters.length) - ordered.length
  return {
    wanted: changes.extra === undefined ? Math.max(voters.length, wanted) : wanted,
    former: [...formerVoters(list, changes).filter(isOut), ...removed.filter((id) => !ordered.includes(id))].slice(
      -formerMax
    )
  }
}
