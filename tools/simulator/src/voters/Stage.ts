/**
 * What the nodes of a run with changing voters share: the operator's wishes, the contents of their disks, and what must
 * never happen.
 */
import type { KeptNote } from "@coterie/election/-/src/note/core/noteVoter.ts"
import type { VoterChanges, VoterList } from "@coterie/election/internal/core/voterList"

import { NoteHistory } from "../decisions/NoteHistory.ts"

/** The rules of `core/voterList.ts`, to leave one out and see what it is for. */
export const rules = [
  "confirmedFirst",
  "listOnDisk",
  "oneVoterApart",
  "newTerm",
  "sameListForVotes",
  "sameListForNote",
  "voteOfFolder",
  "founderVotes",
  "onlyFounder"
] as const

/** A rule that can be left out. */
export type Rule = (typeof rules)[number]

/** The stage of one run. A disk holds numbers, which are places in `notes` and `lists`. */
export class Stage {
  readonly history = new NoteHistory()
  readonly notes: Array<KeptNote> = []
  /** By version, from 1 on. */
  readonly lists: Array<VoterList> = []
  readonly configured: VoterList
  readonly without: Rule | undefined
  /** The folders that have lent their vote to a leader of the configured list. */
  readonly founders = new Set<string>()
  /** Whether leaders leave the list as it is. */
  isFrozen = false
  /** Whether a node that has lost its folder starts from its old file, and not from the one that `coterie join` writes. */
  keepsOldFile = false
  leaving: VoterChanges["leaving"] = []
  /** The chance that a node tells another one of its list in a turn. */
  gossip = 1
  /** Is called when a leader writes a list, and when a node begins to use one. */
  onChange: (node: string) => void = () => {}
  #forked: string | undefined

  constructor(voters: ReadonlyArray<string>, without: Rule | undefined) {
    this.configured = { version: 0, voters: voters.map((id) => ({ id })) }
    this.without = without
  }

  /** What was wrong first: an override was lost, or two lists had one version. */
  get broken(): string | undefined {
    return this.history.broken ?? this.#forked
  }

  /** Keeps a list that a node is about to use, and returns its place. */
  keep(list: VoterList): number {
    const known = this.lists[list.version] ?? list
    if (JSON.stringify(known) !== JSON.stringify(list)) this.#forked ??= `two lists have version ${list.version}`
    this.lists[list.version] = list
    return list.version
  }

  /** The latest list that any node has used. */
  get newest(): VoterList {
    return this.lists.at(-1) ?? this.configured
  }
}
