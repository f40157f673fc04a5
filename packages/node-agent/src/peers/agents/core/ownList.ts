/** Which list of agents this agent uses: that of its configuration, or one that the agents' leader has stored. */
import { holdsVote, type VoterList } from "@coterie/election/internal/core/voterList"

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

/** Present once the agents have moved a vote by themselves. Every later list keeps it. */
interface MovedVotes {
  /** How many voters there should be. */
  readonly wanted: number
  /**
   * Agents that have lost their vote. Whatever their configuration says, they regain it only while there are fewer
   * voters.
   */
  readonly former: ReadonlyArray<string>
}

/**
 * The agents' peers and voters. Version 0 is the list of a configuration. Without an election by votes there are no
 * voters.
 */
export interface AgentList extends VoterList {
  readonly peers: ReadonlyArray<Peer>
  readonly recovery?: Recovery | undefined
  readonly moved?: MovedVotes | undefined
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
  /**
   * The leader has chosen this agent for the vote of a failed one. That alone gives it no claim to a vote, because the
   * move may be called off.
   */
  readonly isSpare?: boolean | undefined
}

export type Appointment = Pick<KeptList, "isAppointed" | "isSpare">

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

export const hasVacancy = ({ moved, voters }: AgentList): boolean => voters.length < (moved?.wanted ?? 0)

/** A vote that returns to its zone is added before another is removed. */
export const hasSurplus = ({ moved, voters }: AgentList): boolean => voters.length > (moved?.wanted ?? Infinity)

export const isFormerVoter = ({ moved }: AgentList, id: string): boolean => moved?.former.includes(id) === true

/** Fencing tokens below this one belong to leaders from before a recovery. */
export const termFloor = ({ list }: OwnList): number => list.recovery?.term ?? 0

/** The nodes that have lost their vote in a recovery, until the voters are as many as before it. */
export const stillLost = (list: AgentList): ReadonlyArray<string> =>
  list.recovery === undefined || list.voters.length >= list.recovery.votersBefore
    ? []
    : list.recovery.lost.filter((id) => !voterIds(list).includes(id))

/** The voters, and the lost voters whose votes no other agent has taken yet. */
export const currentAndLostVoters = (list: AgentList): ReadonlyArray<string> => [...voterIds(list), ...stillLost(list)]

/** Whether a node's replacement gets a vote. */
export const leavesVote = (list: AgentList, node: string): boolean => currentAndLostVoters(list).includes(node)

const haveSameVoters = (one: AgentList, other: AgentList): boolean =>
  voterIds(one).toSorted().join(" ") === voterIds(other).toSorted().join(" ")

/** The peers of the first list that the second lacks, or has at another address. */
const onlyIn = (one: AgentList, other: AgentList): ReadonlyArray<Peer> =>
  one.peers.filter(({ address, id }) => !other.peers.some((peer) => peer.id === id && peer.address === address))

const votersOnlyIn = (one: AgentList, other: AgentList): number =>
  voterIds(one).filter((id) => !voterIds(other).includes(id)).length

/**
 * After an automatic move, nobody has updated the files. An edit of such a file could name a majority that does not
 * overlap with the real one.
 */
export const isUnsafeEdit = ({ configured: before, list }: KeptList, configured: AgentList): boolean =>
  list?.moved !== undefined &&
  !haveSameVoters(before, configured) &&
  votersOnlyIn(list, configured) + votersOnlyIn(configured, list) > 1

/**
 * At the start: what was edited in the configuration applies. Its voters replace the stored ones only if they were
 * edited themselves, so that a new address in an old file does not bring old voters back.
 */
export const afterEdits = (kept: KeptList, configured: AgentList): KeptList => {
  const { configured: before, list } = kept
  const added = onlyIn(configured, before)
  const removed = onlyIn(before, configured)
  const votersStay = haveSameVoters(before, configured)
  if (votersStay && added.length + removed.length === 0) return kept
  const edited = {
    ...kept,
    configured,
    ...(kept.isAppointed === true && { isAppointed: votersStay }),
    ...(kept.isSpare === true && { isSpare: votersStay })
  }
  if (list === undefined || !(votersStay || haveSameVoters(list, configured))) return { ...edited, list: undefined }
  const isEdited = (id: string) =>
    added.some((peer) => peer.id === id) || (removed.some((peer) => peer.id === id) && !voterIds(list).includes(id))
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

/**
 * Whether the agent must ask the leader for a change: to be listed, to get the vote that it is meant to have, or to
 * give one up.
 */
export const needsChange = (
  part: OwnPart,
  { list, version, votes }: OwnList,
  listsAll: boolean,
  { isAppointed = false, isSpare = false }: Appointment = {}
): boolean => {
  if (list.version === 0) return part.joins && version === 0
  // It has lost its state directory, and with it perhaps the appointment that gave it the vote.
  if (!votes && voterIds(list).includes(part.self)) return true
  const isMissing = listsAll && !list.peers.some(({ id }) => id === part.self)
  const wants = wantsVote(part, isAppointed)
  return isMissing || (votes ? !wants && !isSpare : wants && (hasVacancy(list) || !isFormerVoter(list, part.self)))
}
