/** A node keeps a record for each of its replicas. The record follows what the replica says about itself, and what the coordinator assigns. */
import type { Assignment, LocalView, ReplicaRecord } from "../messages.ts"
import { agree, isLater, keepsMajority, mayHaveHad } from "./identity.ts"

/** A replica that has not joined yet lists no voters, which says nothing. */
export const afterView = (before: ReplicaRecord, view: LocalView): ReplicaRecord => {
  if (view.voters.length === 0) return before
  const earlier = before.voters ?? expectedAtFirst(before, view)
  return withoutSettledJump({
    ...before,
    voters: view.voters.toSorted(),
    addresses: view.peers?.map(({ address }) => address).toSorted(),
    // A replica without a leader may raise its term without end.
    term: view.leader === undefined ? before.term : view.term,
    hasJumped: before.hasJumped ?? (earlier && !keepsMajority(earlier, view.voters) ? true : undefined)
  })
}

/** The chain may move on before a new replica first responds, so that its first list is already old: it may not even show its own promotion. */
const expectedAtFirst = ({ identity, joined, name }: ReplicaRecord, { leader, voters }: LocalView) =>
  joined === undefined ||
  identity === undefined ||
  ((leader === undefined || !voters.includes(name)) && mayHaveHad(identity, voters, name))
    ? undefined
    : identity.voters

/** An assignment that arrives late changes nothing. */
export const afterAssignment = (
  before: ReplicaRecord,
  { identity, isDoubtful, joined, wanted }: Assignment
) =>
  before.identity !== undefined && identity !== undefined && isLater(before.identity, identity)
    ? before
    : withoutSettledJump({ ...before, identity, isDoubtful, joined, ...(wanted !== undefined && { wanted }) })

/** The agent may only have missed some changes of its group. */
const withoutSettledJump = (record: ReplicaRecord): ReplicaRecord => {
  const { identity, voters = [] } = record
  return identity !== undefined && agree(voters, identity.voters)
    ? { ...record, hasJumped: undefined }
    : record
}

/** Whether clients must stay away from the replica. A node knows this without a coordinator. */
export const isShunned = (record: ReplicaRecord | undefined): boolean =>
  record?.isDoubtful === true || (record?.hasJumped === true && record.identity !== undefined)
