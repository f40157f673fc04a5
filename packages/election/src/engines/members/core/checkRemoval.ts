/** What a removal would do, and whether it is allowed. Used for the dry run and for reporting progress. */
import {
  keepsSeat,
  lossByMoves,
  lossWith,
  type MemberRemoval,
  type Roles,
  rolesIn,
  uncheckedFor
} from "./MemberRemoval.ts"
import type { MembersReading } from "./MembersReading.ts"
import { type Blocker, removalBlockers, votersAfter } from "./removalBlockers.ts"

/** What `checkRemoval` has found, such as the blockers of a removal. */
export interface RemovalCheck {
  readonly blockers: ReadonlyArray<Blocker>
  /** What is weaker than the operator may expect, one sentence each. */
  readonly warnings: ReadonlyArray<string>
  /** The steps that remain if nothing else happens, in order. */
  readonly steps: ReadonlyArray<string>
}

/** Checks a removal against a reading. */
export const checkRemoval = (removal: MemberRemoval, reading: MembersReading): RemovalCheck => {
  const roles = rolesIn(reading, removal)
  return {
    blockers: removalBlockers(removal, reading),
    warnings: [
      ...acceptedLoss(removal, reading, roles),
      ...acceptedUnchecked(removal, roles),
      ...warningsOf(removal, reading, roles)
    ],
    steps: stepsOf(removal, reading, roles)
  }
}

const stepsOf = (removal: MemberRemoval, reading: MembersReading, roles: Roles): ReadonlyArray<string> => {
  const { held, old } = roles
  if (keepsSeat(removal, reading)) return joiningSteps(removal, reading, { ...roles, newcomer: old })
  const joining = joiningSteps(removal, reading, roles)
  if (old === undefined) return joining
  if (!old.answers) return [`remove ${old.name}`, ...joining]
  return [
    ...joining,
    ...held.map(({ name }) => `move ${name} off ${old.name}`),
    ...when(reading.leader === old.id, `hand leadership to ${removal.replacement?.name ?? "another voter"}`),
    `remove ${old.name}`
  ]
}

const joiningSteps = ({ replacement }: MemberRemoval, { joinsAs }: MembersReading, { newcomer }: Roles) => {
  if (replacement === undefined) return []
  const { name } = replacement
  return [
    ...when(joinsAs === "learner" && newcomer === undefined, `add ${name} as a learner`),
    ...when(newcomer?.answers !== true, `wait until you have started ${name}`),
    ...when(newcomer?.isCaughtUp !== true, `wait until ${name} has caught up`),
    ...when(joinsAs === "learner" && newcomer?.isVoter !== true, `promote ${name}`)
  ]
}

const acceptedLoss = (removal: MemberRemoval, reading: MembersReading, roles: Roles) => {
  const byMoves = keepsSeat(removal, reading) ? undefined : lossByMoves(roles)
  const loss = roles.old?.answers === false ? lossWith(reading, roles) : byMoves
  return removal.acceptsLoss === true && loss !== undefined ? [loss] : []
}

const acceptedUnchecked = (removal: MemberRemoval, roles: Roles) =>
  (removal.acceptsUnchecked === true ? uncheckedFor(removal, roles) : []).map(
    ({ needs, what }) => `not checked: ${what}; that needs ${needs}`
  )

const warningsOf = (removal: MemberRemoval, reading: MembersReading, roles: Roles) => {
  const { newcomer, old, others } = roles
  const left = votersAfter(removal, roles)
  const name = removal.replacement?.name
  const votesAtOnce =
    name !== undefined && name !== removal.old.name && reading.joinsAs === "voter" && newcomer === undefined
  return [
    ...when(
      removal.replacement?.wasListed === true && newcomer?.isVoter === true,
      `${name} is a member already: no member is added, and its addresses stay as they are`
    ),
    ...when(old?.isVoter === true && left > 0 && left % 2 === 0, evenVoters(left)),
    ...when(
      votesAtOnce,
      `this engine has no learners: ${name} votes as soon as it joins, so check its addresses before you start it`
    ),
    ...when(
      votesAtOnce && !others.some(({ isVoter }) => isVoter),
      `from the moment ${name} joins, the group stops whenever ${name} does`
    ),
    ...when(
      old?.acceptsNewData === true && old.answers,
      `a stream with one replica that is created on ${removal.old.name} just before its removal is lost; to prevent that, give ${removal.old.name} the tag !jetstream and reload it`
    )
  ]
}

const evenVoters = (count: number): string =>
  count === 2
    ? "2 voters will be left, and the failure of either stops the group"
    : `${count} voters will be left, of which only ${count / 2 - 1} may fail; ${count - 1} voters are just as safe`

const when = (holds: boolean, text: string): ReadonlyArray<string> => (holds ? [text] : [])
