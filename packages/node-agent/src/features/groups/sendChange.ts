/** Every change of a group's members passes through here, for both `decommission` and `replicas`. */
import type { MemberChange, MembersView } from "@coterie/election"
import { Effect } from "effect"

import type { LeaderCause } from "./history/LeaderChange.ts"
import type { GroupObserver } from "./observe/GroupObserver.ts"

export interface ChangeOrder<Refusal> {
  /** The group's name among all engines. */
  readonly group: string
  readonly change: MemberChange
  /**
   * Fails if the leader that ordered the step has been deposed. It runs last before the change, because a reading may
   * take seconds.
   */
  readonly fence: Effect.Effect<void, Refusal>
  /** What the history shows for a handover, which would otherwise look like an election. */
  readonly cause: LeaderCause
}

/**
 * Sends a change that was chosen from this view's reading, and returns the engine's response. Only the next reading
 * shows what happened.
 */
export const sendChange = Effect.fnUntraced(function* <Refusal>(
  view: MembersView,
  { cause, change, fence, group }: ChangeOrder<Refusal>,
  observer: Pick<GroupObserver, "noteHandOver">
) {
  const nameOf = (member: string) => view.reading.members.find(({ id }) => id === member)?.name ?? member
  const end =
    change._tag === "TransferLeadership"
      ? yield* observer.noteHandOver({ group, to: nameOf(change.member), cause })
      : undefined
  const withdraw = end?.(undefined) ?? Effect.void
  yield* Effect.tapError(fence, () => withdraw)
  const { _tag: outcome, ...said } = yield* view.send(change)
  if (outcome === "NotYet" || outcome === "Refused") yield* withdraw
  return { outcome, ...said }
})
