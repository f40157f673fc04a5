/** The answer of `ok-to-stop`, with and without agents. */
import { Effect } from "effect"

import { answerStop, type Selection } from "../../runtime/engines/core/answerStop.ts"
import type { NamedReading } from "../../runtime/engines/core/chooseReadings.ts"
import { resolveNames } from "../../runtime/engines/resolveHosts.ts"

/** The operator may call a host by a name that no member uses. Only then are the selection's names looked up. */
export const answerFor = Effect.fnUntraced(function* (
  engines: ReadonlyArray<NamedReading>,
  selection: Selection
) {
  const answer = answerStop(engines, selection)
  if (!("mistake" in answer)) return answer
  return answerStop(engines, { ...selection, resolved: yield* resolveNames(selection.hosts, "2 seconds") })
})
