/**
 * Tells the coordinator which local groups fail their clients although they have a leader, such as a group that is over
 * its quota.
 */
import type { EngineReading } from "@coterie/election"
import { Effect } from "effect"

import { groupOfFinding } from "../../../engines/core/groupOfFinding.ts"
import { EngineHealth } from "../../../engines/EngineHealth.ts"
import type { LocalReplicas } from "./localReplicas.ts"

/** Returns a function that gives the outages of the last background check. A report must not wait for the first one. */
export const followOutages = Effect.fnUntraced(function* ({ afterEachPoll }: LocalReplicas) {
  const { latest } = yield* EngineHealth
  let outages: ReturnType<typeof outagesIn> = []
  yield* afterEachPoll(
    Effect.map(latest, (reports) => (outages = reports.flatMap(({ reading }) => outagesIn(reading))))
  )
  return () => outages
})

const outagesIn = ({ findings, groups }: EngineReading) =>
  findings
    .filter(({ impairs, level }) => level === "outage" && impairs !== "view")
    .flatMap((finding) => {
      const group = groupOfFinding(finding, groups) ?? (groups.length === 1 ? groups[0] : undefined)
      return group === undefined ? [] : [{ group: group.name, summary: finding.summary }]
    })
