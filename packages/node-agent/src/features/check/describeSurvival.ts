/** The line of `coterie check` about the loss of a host or a zone. */
import type { EngineReading } from "@coterie/election"
import { listed, plural } from "@coterie/election/rules"

import { okToStop } from "../../runtime/engines/core/okToStop.ts"
import { placeOf } from "../../runtime/engines/core/survival.ts"
import type { CheckReport } from "./CheckReport.ts"

/**
 * It promises survival only if all that a failover depends on was read, and `ok-to-stop` would let each host or zone
 * go. If only the layout is known to be good, it says how the replicas are spread. A muted finding could say otherwise,
 * so then it says nothing.
 */
export const describeSurvival = (
  { losses, muted = [], status }: CheckReport,
  reading: EngineReading
): ReadonlyArray<string> => {
  if (status !== "ok" || muted.length > 0 || reading.groups.length === 0) return []
  const spread = (["host", "zone"] as const)
    .filter((kind) => reading.members.every((member) => placeOf(kind, member) !== undefined))
    .map((kind) => ({ kind, domains: losses.filter((loss) => loss.kind === kind) }))
    .filter(({ domains }) => domains.every(({ stops }) => stops.length === 0))
  if (spread.length === 0) return []
  const isRead = reading.unchecked.every(({ isOfFailOver }) => isOfFailOver !== true)
  const survived = spread
    .filter(({ domains }) => isRead && domains.every(({ members }) => okToStop(reading, members).isOk))
    .map(({ kind }) => kind)
  return survived.length > 0
    ? [`It survives the loss of any one ${listed(survived, "or")}.`]
    : [`Its members are spread over ${listed(spread.map(({ domains, kind }) => plural(domains.length, kind)))}.`]
}
