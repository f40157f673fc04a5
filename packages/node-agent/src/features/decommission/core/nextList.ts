/** The next list of agents: peers are added and dropped around the changes of the voters. */
import { nextVoters, type VoterChanges, type VoterReport } from "@coterie/election/core/voterList"

import type { AgentList, OwnList } from "../../../runtime/agents/core/ownList.ts"

export interface ListChanges extends VoterChanges {
  readonly reports: ReadonlyMap<string, VoterReport & { readonly address?: string | undefined }>
  /** The agents that must be among the peers, with their addresses. */
  readonly newcomers: AgentList["peers"]
  /** Agents that are alive or suspect. */
  readonly living: ReadonlyArray<string>
}

/** Undefined if nothing can change now. A configured list is first stored as it is. */
export const nextList = ({ list, version }: OwnList, changes: ListChanges): AgentList | undefined => {
  const { leader, leaving, living, newcomers, reports } = changes
  const next = { ...list, version: version + 1 }
  const voters = list.voters.length === 0 ? undefined : nextVoters(list, changes)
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
  return isSame ? undefined : { ...next, peers: [...kept, ...added], voters: voters ?? list.voters }
}
