/** Decides which of a platform's groups a background check inspects: those that have changed, and a few others in turn. */
import { driverIdOf } from "@coterie/election/rules"

import type { GroupsSeen } from "../../../engines/core/chooseReadings.ts"

/** What the agents have observed of each group, and since when. */
export type Observed = ReadonlyMap<string, { readonly text: string; readonly sinceMillis: number }>

/** An inspection takes about a dozen requests for each group, so the pause grows with the node's groups. */
const restMillisPerGroup = 2500
const restMillisMax = 200_000

/**
 * A group has changed if it has another leader, other members or other alarms, or if a member has stopped or begun to
 * respond.
 */
export const withObserved = (before: Observed, seen: ReadonlyArray<GroupsSeen>, nowMillis: number): Observed =>
  new Map(
    seen.flatMap(({ alarms, reading }) =>
      reading.groups.map((group) => {
        const id = driverIdOf(group)
        const known = before.get(id)
        const replicas = group.copies.map(({ canLead, member, state }) => [member, canLead, state])
        const text = JSON.stringify([group.leader, replicas, alarms?.get(id)])
        return [id, known?.text === text ? known : { text, sinceMillis: nowMillis }] as const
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
