/**
 * A node keeps a record for each of its replicas. The record follows what the replica says about itself (its view), and
 * what the coordinator assigns.
 *
 * The record lets a node notice by itself that its replica has left the group. Say n3 lists the voters n1, n2 and n3,
 * restarts with an empty directory, and then lists only itself. An ordinary change of members keeps a majority of the
 * voters, so this is a _voter jump_. The node bars n3 from clients at once, even if there is no coordinator.
 */
import type { LocalView } from "../../nodeCalls.ts"
import type { Assignment, MembershipRecord } from "../../records.ts"
import { keepingPort, recordedIn } from "../groupSettings.ts"
import { agree, hasOutgrown, isLater, keepsMajority, mayHaveHad } from "../identity.ts"
import { encodeBar, encodeVoterJump, hasVoterJump, isBarredByCoordinator } from "./codec.ts"

export const afterView = (before: MembershipRecord, view: LocalView): MembershipRecord => {
  // A replica that has not joined yet lists no voters.
  if (view.voters.length === 0) return before
  const earlier = before.voters ?? expectedAtFirst(before, view)
  const jumps =
    (earlier !== undefined && !keepsMajority(earlier, view.voters)) ||
    (view.leader === before.name && hasOutgrown(before.identity, before.name, view.voters))
  return withoutSettledJump({
    ...before,
    voters: view.voters.toSorted(),
    addresses: view.peers?.map(({ address }) => address).toSorted(),
    // A replica without a leader may keep raising its term, so only a term with a leader is recorded.
    term: view.leader === undefined ? before.term : view.term,
    ...encodeVoterJump(hasVoterJump(before) || jumps)
  })
}

/**
 * The voters with which a replica's first view is compared, if any. The group may have changed before a new replica
 * first responds. Its first view is then merely old, and may not even show its own promotion.
 */
const expectedAtFirst = ({ identity, joined, name }: MembershipRecord, { leader, voters }: LocalView) =>
  joined === undefined ||
  identity === undefined ||
  ((leader === undefined || !voters.includes(name)) && mayHaveHad(identity, voters, name))
    ? undefined
    : identity.voters

/** An assignment with an earlier identity than the record's has arrived late, and changes nothing. */
export const afterAssignment = (before: MembershipRecord, assignment: Assignment): MembershipRecord => {
  const { identity, joined, wanted } = assignment
  if (before.identity !== undefined && identity !== undefined && isLater(before.identity, identity)) return before
  return withoutSettledJump({
    ...before,
    // Calls between agents drop the fields of later releases, so the stored identity keeps its own.
    identity: identity && identity.id === before.identity?.id ? { ...before.identity, ...identity } : identity,
    ...encodeBar(isBarredByCoordinator(assignment)),
    joined,
    ...(wanted !== undefined && keepingPort(before, recordedIn(assignment)))
  })
}

/** If the replica's voters agree with the group's again, the agent had only missed some changes of members. */
const withoutSettledJump = (record: MembershipRecord): MembershipRecord => {
  const { identity, voters = [] } = record
  return identity !== undefined && agree(voters, identity.voters) ? { ...record, ...encodeVoterJump(false) } : record
}
