/** What the diagnosis says about a node for which a restart is waiting. */
import type { EngineReading, Finding } from "@coterie/election"

import { diagnose } from "../../../engines/core/diagnose.ts"
import type { Sample } from "./RestartRequest.ts"

/** Until then, a node that is down or behind is only restarting. */
export const usualReturnMillis = 15_000

/** For how long the restart has waited since the turn's command ended, in ms. */
export const waitedMillis = (samples: ReadonlyArray<Sample>, endedAtMillis = Infinity): number =>
  Math.max(0, (samples.at(-1)?.atMillis ?? 0) - endedAtMillis)

/** The problems of these nodes. Every restart causes some, so they count only once the nodes are overdue. */
export const knownFaults = (
  reading: EngineReading,
  nodes: ReadonlyArray<string>,
  waited: number
): ReadonlyArray<Finding> =>
  waited < usualReturnMillis
    ? []
    : diagnose(reading, { ageOf: () => waited - usualReturnMillis }).findings.filter(
        ({ level, members }) => level !== "note" && members.some((one) => nodes.includes(one))
      )
