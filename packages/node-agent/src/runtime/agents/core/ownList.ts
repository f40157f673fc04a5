/** Which list of agents this agent uses: that of its configuration, or one that the agents' leader has stored. */
import { holdsVote, type VoterList } from "@coterie/election/core/voterList"

/** An agent, and where the others reach it. */
export interface Peer {
  readonly id: string
  readonly address?: string | undefined
}

/** The latest `coterie recover-quorum`. Every later list keeps it. */
interface Recovery {
  /** All later terms are above this one, and the lost voters reach none as high. */
  readonly term: number
  /** The voters that it has taken out. */
  readonly lost: ReadonlyArray<string>
  readonly votersBefore: number
}

/** The agents' peers and voters. Version 0 is the list of a configuration. Without an election by votes there are no voters. */
export interface AgentList extends VoterList {
  readonly peers: ReadonlyArray<Peer>
  readonly recovery?: Recovery | undefined
}

/** What an agent keeps on disk, once the list has begun to change. */
export interface KeptList {
  /** The name of this state directory. */
  readonly folder: string
  /** What the configuration said at the last start. */
  readonly configured: AgentList
  /** The highest version that this agent has used. */
  readonly version: number
  /** Absent while the configuration's list applies. */
  readonly list?: AgentList | undefined
  /** `coterie replace` has given this agent a vote, though its configuration does not. An edit of the voters ends that. */
  readonly isAppointed?: boolean | undefined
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

export const voterIds = ({ voters }: VoterList): ReadonlyArray<string> => voters.map(({ id }) => id)

/** Fencing tokens below this one belong to leaders from before a recovery. */
export const termFloor = ({ list }: OwnList): number => list.recovery?.term ?? 0

/** The nodes that have lost their vote in a recovery, until the voters are as many as before it. */
export const stillLost = (list: AgentList): ReadonlyArray<string> =>
  list.recovery === undefined || list.voters.length >= list.recovery.votersBefore
    ? []
    : list.recovery.lost.filter((id) => !voterIds(list).includes(id))

/** The voters, and the lost voters whose votes no other agent has taken yet. */
export const currentAndLostVoters = (list: AgentList): ReadonlyArray<string> => [
  ...voterIds(list),
  ...stillLost(list)
]

/** Whether a node's replacement gets a vote. */
export const leavesVote = (list: AgentList, node: string): boolean =>
  currentAndLostVoters(list).includes(node)

const haveSameVoters = (one: AgentList, other: AgentList): boolean =>
  voterIds(one).toSorted().join(" ") === voterIds(other).toSorted().join(" ")

/** The peers of the first list that the second lacks, or has at another address. */
const onlyIn = (one: AgentList, other: AgentList): ReadonlyArray<Peer> =>
  one.peers.filter(
    ({ address, id }) => !other.peers.some((peer) => peer.id === id && peer.address === address)
  )

/**
 * At the start: what was edited in the configuration applies. Its voters replace the stored ones only if they were edited themselves, so that a
 * new address in an old file does not bring old voters back.
 */
export const afterEdits = (kept: KeptList, configured: AgentList): KeptList => {
  const { configured: before, list } = kept
  const [added, removed] = [onlyIn(configured, before), onlyIn(before, configured)]
  const votersStay = haveSameVoters(before, configured)
  if (votersStay && added.length + removed.length === 0) return kept
  const edited = { ...kept, configured, ...(kept.isAppointed === true && { isAppointed: votersStay }) }
  if (list === undefined || !(votersStay || haveSameVoters(list, configured)))
    return { ...edited, list: undefined }
  const isEdited = (id: string) =>
    added.some((peer) => peer.id === id) ||
    (removed.some((peer) => peer.id === id) && !voterIds(list).includes(id))
  return {
    ...edited,
    list: { ...list, peers: [...list.peers.filter(({ id }) => !isEdited(id)), ...added] }
  }
}

/** An agent that joins has no vote under its configured list: it may have the name of a voter whose promises are lost. */
export const ownList = (
  { configured, joins, self }: OwnPart,
  kept: KeptList | undefined,
  isFounder = false
): OwnList => {
  const { folder, list, version = 0 } = kept ?? {}
  return list === undefined
    ? { list: configured, version, votes: voterIds(configured).includes(self) && !(joins && version === 0) }
    : { list, version, votes: holdsVote(list, self, folder, isFounder) }
}

/** Whether the agent is meant to vote, by its configuration or by an operator's order. */
export const wantsVote = ({ configured, self }: OwnPart, isAppointed: boolean): boolean =>
  isAppointed || voterIds(configured).includes(self)

/** Whether the agent must ask the leader for a change: to be listed, to get the vote that it is meant to have, or to give one up. */
export const needsChange = (
  part: OwnPart,
  { list, version, votes }: OwnList,
  listsAll: boolean,
  isAppointed = false
): boolean => {
  if (list.version === 0) return part.joins && version === 0
  const isMissing = listsAll && !list.peers.some(({ id }) => id === part.self)
  return isMissing || votes !== wantsVote(part, isAppointed)
}
