/** Which list of agents this agent uses: that of its configuration, or one that the agents' leader has stored. */
import { holdsVote, type VoterList } from "@coterie/election/core/voterList"

/** An agent, and where the others reach it. */
export interface Peer {
  readonly id: string
  readonly address?: string | undefined
}

/** The agents' peers and voters. Version 0 is the list of a configuration. Without an election by votes there are no voters. */
export interface AgentList extends VoterList {
  readonly peers: ReadonlyArray<Peer>
}

/** What an agent keeps on disk, once the list has begun to change. */
export interface KeptList {
  /** The name of this state folder. */
  readonly folder: string
  /** What the configuration said at the last start. */
  readonly configured: AgentList
  /** The highest version that this agent has used. */
  readonly version: number
  /** Absent while the configuration's list applies. */
  readonly list?: AgentList | undefined
}

/** What the configuration says about this agent. */
export interface OwnPart {
  readonly self: string
  readonly configured: AgentList
  /** `membership.join` */
  readonly joins: boolean
}

/** The list in use. */
export interface OwnList {
  readonly list: AgentList
  /** The highest version that this agent has used; above that of `list` after an edit by hand. */
  readonly version: number
  readonly votes: boolean
}

/** The ids of the voters. */
export const voterIds = ({ voters }: VoterList): ReadonlyArray<string> => voters.map(({ id }) => id)

const votersText = (list: AgentList): string => voterIds(list).toSorted().join(" ")
const peersText = ({ peers }: AgentList): string =>
  peers
    .map(({ address = "", id }) => `${id} ${address}`)
    .toSorted()
    .join(" ")

/** At the start: a configured list applies if it has been edited. Where it names the voters in use, the election goes on undisturbed. */
export const afterEdits = (kept: KeptList, configured: AgentList): KeptList => {
  const { list } = kept
  if (
    votersText(kept.configured) === votersText(configured) &&
    peersText(kept.configured) === peersText(configured)
  )
    return kept
  const keepsVoters = list !== undefined && votersText(list) === votersText(configured)
  return { ...kept, configured, list: keepsVoters ? { ...list, peers: configured.peers } : undefined }
}

/** An agent that joins has no vote under its configured list: it may have the name of a voter whose promises are lost. */
export const ownList = ({ configured, joins, self }: OwnPart, kept: KeptList | undefined): OwnList => {
  const { folder, list, version = 0 } = kept ?? {}
  return list === undefined
    ? { list: configured, version, votes: voterIds(configured).includes(self) && !(joins && version === 0) }
    : { list, version, votes: holdsVote(list, self, folder) }
}

/** Whether the agent must ask the leader for a change: to be listed, to get the vote that its configuration gives it, or to give one up. */
export const needsChange = (part: OwnPart, { list, version, votes }: OwnList, listsAll: boolean): boolean => {
  if (list.version === 0) return part.joins && version === 0
  const isMissing = listsAll && !list.peers.some(({ id }) => id === part.self)
  return isMissing || votes !== voterIds(part.configured).includes(part.self)
}
