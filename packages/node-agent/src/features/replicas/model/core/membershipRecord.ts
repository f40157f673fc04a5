/**
 * A node keeps a record for each of its replicas. The record follows what the replica says about itself, and what the
 * coordinator assigns.
 */
import type { LocalView } from "../nodeCalls.ts"
import type { Assignment, MembershipRecord } from "../records.ts"
import { keepingPort, recordedIn } from "./groupSettings.ts"
import { agree, hasOutgrown, isLater, keepsMajority, mayHaveHad } from "./identity.ts"

/** A replica that has not joined yet lists no voters, which says nothing. */
export const afterView = (before: MembershipRecord, view: LocalView): MembershipRecord => {
  if (view.voters.length === 0) return before
  const earlier = before.voters ?? expectedAtFirst(before, view)
  const hasJumped =
    (earlier !== undefined && !keepsMajority(earlier, view.voters)) ||
    (view.leader === before.name && hasOutgrown(before.identity, before.name, view.voters))
  return withoutSettledJump({
    ...before,
    voters: view.voters.toSorted(),
    addresses: view.peers?.map(({ address }) => address).toSorted(),
    // A replica without a leader may raise its term without end.
    term: view.leader === undefined ? before.term : view.term,
    hasJumped: before.hasJumped ?? (hasJumped ? true : undefined)
  })
}

/**
 * The chain may move on before a new replica first responds, so that its first list is already old: it may not even
 * show its own promotion.
 */
const expectedAtFirst = ({ identity, joined, name }: MembershipRecord, { leader, voters }: LocalView) =>
  joined === undefined ||
  identity === undefined ||
  ((leader === undefined || !voters.includes(name)) && mayHaveHad(identity, voters, name))
    ? undefined
    : identity.voters

/** An assignment that arrives late changes nothing. */
export const afterAssignment = (before: MembershipRecord, { identity, isDoubtful, joined, ...settings }: Assignment) =>
  before.identity !== undefined && identity !== undefined && isLater(before.identity, identity)
    ? before
    : withoutSettledJump({
        ...before,
        // Calls between agents drop the fields of later releases.
        identity: identity && identity.id === before.identity?.id ? { ...before.identity, ...identity } : identity,
        isDoubtful,
        joined,
        ...(settings.wanted !== undefined && keepingPort(before, recordedIn(settings)))
      })

/** The agent may only have missed some changes of its group. */
const withoutSettledJump = (record: MembershipRecord): MembershipRecord => {
  const { identity, voters = [] } = record
  return identity !== undefined && agree(voters, identity.voters) ? { ...record, hasJumped: undefined } : record
}

/** Whether clients must stay away from the replica. A node knows this without a coordinator. */
export const isQuarantined = (record: MembershipRecord | undefined): boolean =>
  record?.isDoubtful === true || (record?.hasJumped === true && record.identity !== undefined)

export type Named = Pick<MembershipRecord, "group" | "name">

export const keyOf = ({ group, name }: Named): string => `${group} ${name}`

export const isSame = (one: Named) => (other: Named) => one.group === other.group && one.name === other.name

export const without = <A extends Named>(all: ReadonlyArray<A>, one: Named) =>
  all.filter((other) => !isSame(one)(other))
