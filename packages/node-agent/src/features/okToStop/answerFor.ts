/** The answer of `ok-to-stop`, with and without agents. */
import { Effect } from "effect"

import { answerStop, type Selection, selectionOf } from "../../engines/core/answerStop.ts"
import type { NamedReading } from "../../engines/core/chooseReadings.ts"
import { joinHosts } from "../../engines/core/hosts.ts"
import { resolveNames } from "../../engines/resolveHosts.ts"

/**
 * A node's name may also be that of a host or a zone, as for `check --without`. The operator may call a host by a name
 * that no member uses. Only then are the selection's names looked up.
 */
export const answerFor = Effect.fnUntraced(function* (engines: ReadonlyArray<NamedReading>, given: Selection) {
  const members = joinHosts(engines.flatMap(({ reading }) => reading.members))
  const { hosts, nodes, zones } = selectionOf({ members }, given.nodes)
  const selection = { ...given, nodes, hosts: [...given.hosts, ...hosts], zones: [...given.zones, ...zones] }
  const answer = answerStop(engines, selection)
  if (!("mistake" in answer)) return answer
  return answerStop(engines, { ...selection, resolved: yield* resolveNames(selection.hosts, "2 seconds") })
})
