/**
 * Detects leader changes, and finds the transfer that caused each. A change that no agent requested is missed if it is
 * undone between two observations.
 */
import type { ReplicaGroup } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"

import { groupPhrase } from "../../../core/groupPhrase.ts"
import type { AgentObservation } from "../../../engines/groups/Observation.ts"
import type { HandOver, LeaderCause, LeaderChange } from "../history/LeaderChange.ts"

/** The last known leader of each group. */
export type Leaders = ReadonlyMap<string, string>

/** The current leaders. A group without a leader keeps its last one, so that its re-election is not a change. */
export const leadersOf = (groups: ReadonlyArray<ReplicaGroup>, before: Leaders = new Map()): Leaders =>
  new Map(groups.flatMap(({ name, leader = before.get(name) }) => (leader === undefined ? [] : [[name, leader]])))

/** The last leader of each group in this history, which has the oldest change first. */
export const lastLeaders = (changes: ReadonlyArray<LeaderChange>): Leaders =>
  new Map(changes.flatMap(({ group, to }) => (group === undefined ? [] : [[group, to]])))

/** A transfer, and the replica that gave leadership up. */
export type AgentTransfer = HandOver & { readonly from?: string | undefined }

/** The transfers of one agent. It hands over only what the replica beside it leads. */
export const transfersIn = ({
  groups,
  handOvers = []
}: AgentObservation & { readonly handOvers?: ReadonlyArray<HandOver> }): ReadonlyArray<AgentTransfer> =>
  handOvers.map((asked) => ({ ...asked, from: groups.find(({ group }) => group === asked.group)?.self }))

/** The groups whose leader has changed, each with its cause if one of these transfers explains it. */
export const leaderChanges = (
  before: Leaders,
  groups: ReadonlyArray<ReplicaGroup>,
  handOvers: ReadonlyArray<AgentTransfer>
): ReadonlyArray<LeaderChange> =>
  groups.flatMap(({ leader, name: group, term }) => {
    const from = before.get(group)
    if (leader === undefined || from === undefined || from === leader) return []
    return changesSince(from, { group, to: leader, term }, handOvers)
  })

/**
 * The changes from the leader that was seen last to this one, oldest first. The transfers show who led between two
 * observations.
 */
const changesSince = (
  seen: string,
  { group, term, to }: { readonly group: string; readonly to: string; readonly term: number | undefined },
  handOvers: ReadonlyArray<AgentTransfer>
): ReadonlyArray<LeaderChange> => {
  const asked = transferTo({ group, to, term }, handOvers)
  const previous = handOvers.findLast(
    (earlier) => earlier.group === group && term !== undefined && earlier.term === term - 1
  )
  const from = [asked?.from, previous?.to].find((id) => id !== undefined && id !== to) ?? seen
  const change = {
    group,
    from,
    to,
    ...(term === undefined ? {} : { term }),
    ...(asked && { cause: asked.cause })
  }
  return from === seen || previous === undefined
    ? [change]
    : [...changesSince(seen, { group, to: from, term: previous.term }, handOvers), change]
}

/** The terms of a change, as far as they are known. */
interface Terms {
  readonly term?: number | undefined
  /** The last term of the leader before. Default: the one before `term`. */
  readonly fromTerm?: number | undefined
}

type Arrival = Pick<LeaderChange, "group" | "to"> & Terms

/** Why leadership went there; undefined when none of these transfers was the cause. */
export const causeOf = (arrival: Arrival, handOvers: ReadonlyArray<HandOver>): LeaderCause | undefined =>
  transferTo(arrival, handOvers)?.cause

/** The latest transfer that asked for this leader, or let the engine choose. */
const transferTo = ({ group, to, ...terms }: Arrival, handOvers: ReadonlyArray<AgentTransfer>) =>
  handOvers.findLast((asked) => asked.group === group && (asked.to ?? to) === to && fitsTerms(asked, terms))

/** A transfer explains one change only: its target may also win an election a few seconds later. */
const fitsTerms = (asked: HandOver, { fromTerm, term }: Terms): boolean => {
  if (term === undefined) return true
  if (asked.term !== undefined) return asked.term === term
  return asked.fromTerm === undefined || asked.fromTerm === (fromTerm ?? term - 1)
}

/** One sentence for all groups that went the same way for the same cause. */
export const leaderNews = (changes: ReadonlyArray<LeaderChange>): ReadonlyArray<string> =>
  [...Map.groupBy(changes, ({ cause, from, to }) => JSON.stringify([from, to, cause])).values()].flatMap((same) => {
    const [first] = same
    if (first === undefined) return []
    const names = same.flatMap(({ group }) => group ?? [])
    const groups = same.length === 1 ? groupPhrase(fewOf(names)) : `groups ${fewOf(names)}`
    return [`${first.to} leads ${groups}, which ${first.from} led before: ${explainCause(first)}`]
  })

/** The cause in part of a sentence. */
export const explainCause = ({ cause, from = "the node" }: Pick<LeaderChange, "cause" | "from">): string => {
  switch (cause?.kind) {
    case undefined:
      return "elected"
    case "operator":
      return `${cause.who ?? "an operator"} requested it${cause.reason === undefined ? "" : ` (${cause.reason})`}`
    case "locality":
      return `an agent found a better place${cause.reason === undefined ? "" : ` (${cause.reason})`}`
    case "drain":
      return `${from} is draining`
    default:
      return cause?.reason ?? cause?.kind ?? ""
  }
}
