/** Decides which of a platform's groups a background check inspects: those that have changed, and a few others in turn. */
import { driverIdOf } from "@coterie/election/rules"

import type { GroupsSeen } from "../../../engines/core/chooseReadings.ts"

/** What the agents have observed of each group. Inspections from before `sinceMillis` are out of date. */
export type Observed = ReadonlyMap<
  string,
  { readonly faults: string; readonly members: string; readonly changedAtMillis: number; readonly sinceMillis: number }
>

/** An inspection takes about a dozen requests for each group, so the pause grows with the node's groups. */
const restMillisPerGroup = 2500
const restMillisMax = 200_000

/** Longer than the time between two steps of a move. */
const settleMillis = 15_000

/**
 * Another leader, other alarms, or a voter that has gone down or returned outdates a group's inspection at once. Other
 * changes of its members count once they have settled: a move makes five of them, and its steps inspect the group
 * themselves.
 */
export const withObserved = (before: Observed, seen: ReadonlyArray<GroupsSeen>, nowMillis: number): Observed =>
  new Map(
    seen.flatMap(({ alarms, reading }) =>
      reading.groups.map((group) => {
        const id = driverIdOf(group)
        const known = before.get(id)
        const down = group.copies.filter(({ canLead, state }) => canLead && state === "down")
        const faults = JSON.stringify([group.leader, down.map(({ member }) => member), alarms?.get(id)])
        const members = JSON.stringify(group.copies.map(({ canLead, member, state }) => [member, canLead, state]))
        if (known?.faults !== faults)
          return [id, { faults, members, changedAtMillis: nowMillis, sinceMillis: nowMillis }]
        const changedAtMillis = known.members === members ? known.changedAtMillis : nowMillis
        const sinceMillis = nowMillis - changedAtMillis >= settleMillis ? changedAtMillis : known.sinceMillis
        return [id, { faults, members, changedAtMillis, sinceMillis }] as const
      })
    )
  )

/**
 * The groups that another living agent inspects in turn, because it runs beside their leader. This agent inspects them
 * only after a change.
 */
export const inspectedElsewhere = (seen: ReadonlyArray<GroupsSeen>, others: ReadonlySet<string>): ReadonlySet<string> =>
  new Set(
    seen.flatMap(({ agents, reading }) =>
      reading.groups.flatMap((group) => {
        const beside = agents.get(group.leader ?? "") ?? []
        return beside.length > 0 && beside.every((agent) => others.has(agent)) ? driverIdOf(group) : []
      })
    )
  )

/** How old a healthy group's inspection may be. `random` is in [0, 1), and keeps the groups from falling due together. */
export const inspectionAgeMillis = (unchangedMillis: number, ownGroups: number, random: number): number =>
  Math.min(unchangedMillis, Math.min(restMillisMax, ownGroups * restMillisPerGroup) * (0.5 + random))
