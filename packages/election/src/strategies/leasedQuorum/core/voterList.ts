/**
 * How the list of voters of a leased quorum changes while the election runs.
 *
 * 1. The leader stores the next list in its note. Nodes use a list only once the note has confirmed it, so each version
 *    means one list.
 * 2. A list differs from the one before by one voter, so their majorities overlap.
 * 3. Only a leader that won its term under a list may store the next one. A majority has that list by then, the leases
 *    of the list before have ended, and the note has been written again.
 * 4. Voters vote only for nodes with the same version of the list, and accept requests about the note only from such a
 *    leader.
 * 5. A vote belongs to a state directory. A voter that has lost its directory is removed, and added again as a new one.
 * 6. The first list names no directory for a voter that was unreachable. That vote stays with the founder: the
 *    directory that has voted for a leader of the configured list, and so holds all that the voter has promised. An
 *    empty directory cannot become a founder later, because the configured list elects nobody once a majority has left
 *    it. The next change names the founder's directory.
 * 7. When a majority is lost for good, an operator may store a list of the survivors without a leader. Its version, and
 *    the promise of every voter under it, leap past all that the lost voters can reach. Until those hear of the list,
 *    they can still elect a leader among themselves.
 */
import { quorumSize } from "../../../core/quorumSize.ts"

/** An entry of the list. */
export interface Voter {
  readonly id: string
  /**
   * The name of the state directory that holds its promises. A voter that was unreachable when the first list was
   * stored has none; see rule 6.
   */
  readonly folder?: string | undefined
}

/** The voters of one version. Version 0 is the configured list, which names no directories. */
export interface VoterList {
  readonly version: number
  readonly voters: ReadonlyArray<Voter>
}

/** What a node has just told the leader. */
export interface VoterReport {
  /** The name of its state directory; undefined if it is not meant to vote. */
  readonly folder?: string | undefined
  /** Whether it votes under the list that it has. */
  readonly votes: boolean
  /** Whether its directory is a founder. */
  readonly isFounder?: boolean | undefined
}

/** What the next list follows from. */
export interface VoterChanges {
  readonly leader: string
  /** Of the nodes that answer, the leader included. */
  readonly reports: ReadonlyMap<string, VoterReport>
  /** Nodes that are to leave. One that answers stays until its successor votes. */
  readonly leaving: ReadonlyArray<{ readonly id: string; readonly successor?: string | undefined }>
  readonly votersMax: number
}

/** Whether the node with this id and state directory votes under a stored list. */
export const holdsVote = ({ voters }: VoterList, id: string, folder: string | undefined, isFounder = false): boolean =>
  folder !== undefined &&
  voters.some((voter) => voter.id === id && (voter.folder === undefined ? isFounder : voter.folder === folder))

/**
 * The voters of the next version; undefined if nothing is to change, or if no majority of them would answer. The first
 * version only names directories.
 */
export const nextVoters = (list: VoterList, changes: VoterChanges): ReadonlyArray<Voter> | undefined => {
  const { reports } = changes
  const wanted =
    list.version === 0 ? [withFolders(list, reports)] : (withFounders(list, reports) ?? oneVoterApart(list, changes))
  return wanted.find((voters) => {
    const answering = voters.filter(({ folder, id }) => folder !== undefined && reports.get(id)?.folder === folder)
    return answering.length >= quorumSize(voters.length)
  })
}

const withFolders = ({ voters }: VoterList, reports: VoterChanges["reports"]): ReadonlyArray<Voter> =>
  voters.map(({ id }) => {
    const { folder, votes = false } = reports.get(id) ?? {}
    return votes && folder !== undefined ? { id, folder } : { id }
  })

/** The same voters with the directories of founders that are back; undefined if there are none. */
const withFounders = ({ voters }: VoterList, reports: VoterChanges["reports"]) => {
  const named = voters.map((voter) => {
    const { folder, isFounder = false } = reports.get(voter.id) ?? {}
    return voter.folder === undefined && isFounder && folder !== undefined ? { id: voter.id, folder } : voter
  })
  return named.some((voter, index) => voter !== voters[index]) ? [named] : undefined
}

/** Removals come first: a voter that cannot vote only raises the majority. */
const oneVoterApart = ({ voters }: VoterList, { leader, leaving, reports, votersMax }: VoterChanges) => {
  const isListed = (id: string) => voters.some((voter) => voter.id === id)
  const hasRoom = voters.length < votersMax
  const mustGo = ({ folder, id }: Voter): boolean => {
    const report = reports.get(id)
    const departure = leaving.find((one) => one.id === id)
    if (report === undefined) return departure !== undefined
    if (folder === undefined || report.folder !== folder) return true
    if (departure === undefined) return false
    return departure.successor === undefined || isListed(departure.successor) || !hasRoom
  }
  const removals = voters
    .filter((voter) => voter.id !== leader && mustGo(voter))
    .map((gone) => voters.filter((voter) => voter !== gone))
  const additions = [...reports]
    .filter(([id, { folder }]) => folder !== undefined && !isListed(id) && !leaving.some((one) => one.id === id))
    .map(([id, { folder }]) => voters.concat({ id, folder }))
  return hasRoom ? [...removals, ...additions] : removals
}
