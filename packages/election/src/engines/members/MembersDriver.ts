/**
 * What the drivers of `GroupMembers` share: errors, the time that members have been unreachable, and the wait for a
 * member to catch up.
 */
import { monotonicMillis } from "@coterie/membership"
import { Effect, Schedule } from "effect"

import { Unavailable } from "../../ConsensusGroups.ts"
import { quorumSize } from "../../core/quorumSize.ts"
import { type ChangeOutcome, type GroupMembers, MembersUnreadable, type MembersView } from "../../GroupMembers.ts"
import type { GroupMember, MembersReading } from "./core/MembersReading.ts"

/** Why a reading failed. */
export type Unreadable = MembersUnreadable["reason"]

/** A member as one reading alone shows it. */
export type ObservedMember = Omit<GroupMember, "silentMillis">

/** One reading of a driver. */
export interface Observation extends Omit<MembersView, "reading"> {
  readonly reading: Omit<MembersReading, "group" | "members">
  readonly members: ReadonlyArray<ObservedMember>
  /** Ids of the members that named the same leader. */
  readonly confirmedBy: ReadonlyArray<string>
}

/** What is left to a driver. */
export interface MembersDriver {
  readonly engine: string
  readonly list: Effect.Effect<ReadonlyArray<string>, Unreadable>
  readonly observe: (group: string) => Effect.Effect<Observation, Unreadable>
  readonly localFlags?: (group: string) => Effect.Effect<ReadonlyArray<string>, unknown>
}

/** Readings further apart than this say nothing about the time between them. */
const gapMillisMax = 30_000

/** Builds `GroupMembers` from a driver that observes groups. */
export const membersOver = ({ engine, list, localFlags, observe }: MembersDriver): GroupMembers["Service"] => {
  const outages = new Map<string, { readonly atMillis: number; readonly since: ReadonlyMap<string, number> }>()
  const read = Effect.fnUntraced(function* (group: string) {
    const { confirmedBy, members, reading, ...actions } = yield* observe(group)
    const voters = members.filter(({ isVoter }) => isVoter)
    const confirming = voters.filter(({ id }) => confirmedBy.includes(id)).length
    if (confirming < quorumSize(voters.length))
      return yield* new Unavailable({
        detail: `only ${confirming} of ${voters.length} voters confirm the leader`
      })
    const atMillis = yield* monotonicMillis
    const last = outages.get(group)
    const known = last !== undefined && atMillis - last.atMillis <= gapMillisMax ? last.since : undefined
    const since = new Map(members.filter(({ answers }) => !answers).map(({ id }) => [id, known?.get(id) ?? atMillis]))
    outages.set(group, { atMillis, since })
    const withDowntime = (member: ObservedMember) => ({
      ...member,
      silentMillis: Math.floor(atMillis - (since.get(member.id) ?? atMillis))
    })
    const timed = members.toSorted((one, other) => (one.name < other.name ? -1 : 1)).map(withDowntime)
    return { ...actions, reading: { ...reading, group, members: timed } }
  })
  return {
    engine,
    list: Effect.mapError(list, (reason) => new MembersUnreadable({ group: "*", reason })),
    ...(localFlags && { localFlags: (group: string) => Effect.orElseSucceed(localFlags(group), () => []) }),
    read: Effect.fn("GroupMembers.read")((group: string) =>
      Effect.mapError(read(group), (reason) => new MembersUnreadable({ group, reason }))
    )
  }
}

/**
 * Asks again for a moment while a member is behind: a healthy follower learns of a commit only with the leader's next
 * message.
 */
export const untilCaughtUp = <A, E>(ask: Effect.Effect<A, E>, isCaughtUp: (answer: A) => boolean) =>
  Effect.repeat(ask, { until: isCaughtUp, schedule: Schedule.spaced("100 millis"), times: 3 })

/**
 * Whether a member that has applied the log up to `applied` has entries that its leader lacks. `known` is an earlier
 * end of the leader's log. Writes go on meanwhile, so only an end that is read afterwards can show that.
 */
export const isAheadOfLeader = <E>(
  applied: number,
  known: number,
  readEnd: Effect.Effect<number, E>
): Effect.Effect<boolean, E> =>
  applied <= known
    ? Effect.succeed(false)
    : Effect.map(
        untilCaughtUp(readEnd, (end) => end >= applied),
        (end) => end < applied
      )

/** The outcome of a change that the engine has accepted. */
export const accepted: ChangeOutcome = { _tag: "Accepted" }

/** The outcome of a change that this engine doesn't have. */
export const unsupported = (engine: string, change: string): Effect.Effect<ChangeOutcome> =>
  Effect.succeed({ _tag: "Refused", detail: `${engine} has no change of the kind ${change}` })

/** The failure while the local node knows no leader. */
export const noLeader = (): Unavailable => new Unavailable({ detail: "the local node knows no leader" })
