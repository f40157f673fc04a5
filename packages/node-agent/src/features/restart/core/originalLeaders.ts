/** Who led the groups before a restart. */
import { titleOf } from "../../../engines/core/leadership.ts"
import { groupNames } from "../../../engines/core/survival.ts"
import type { RestartRequest, View } from "./RestartRequest.ts"

type Leaders = RestartRequest["originalLeaders"]

/** By the group's title, who leads it in this view. */
export const leadersIn = ({ reading }: View): Leaders =>
  Object.fromEntries(
    reading.groups.flatMap((group) => (group.leader === undefined ? [] : [[titleOf(group), group.leader]]))
  )

/**
 * The original leaders that a later run could not read from the engine, because they have handed over or will in this
 * turn.
 */
export const leadersToRemember = ({ originalLeaders, turn }: RestartRequest, view: View) => {
  const now = leadersIn(view)
  return Object.entries(originalLeaders).filter(
    ([title, leader]) => now[title] !== leader || turn?.members.includes(leader) === true
  )
}

/** Names the groups whose leader has changed, in one sentence for each old and new leader. */
export const changedLeaders = (before: Leaders, { reading }: View): ReadonlyArray<string> => {
  const changed = reading.groups.filter((group) => (before[titleOf(group)] ?? group.leader) !== group.leader)
  return Array.from(
    Map.groupBy(changed, (group) => `${before[titleOf(group)]} to ${group.leader ?? "no known member"}`),
    ([change, groups]) => `the leadership of ${groupNames(groups)} has moved from ${change}, and stays there`
  )
}
