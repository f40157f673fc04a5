/** The request with which a restart begins or resumes. */
import type { RestartProgress } from "../responses.ts"
import { turnPlaceOf } from "./commandsFor.ts"
import { atBest } from "./foresee.ts"
import { leadersIn } from "./originalLeaders.ts"
import { hasRestarted } from "./progress.ts"
import type { RestartRequest, View } from "./RestartRequest.ts"

/** What the operator's flags say. */
export type Terms = Pick<RestartRequest, "acceptsLoss" | "acceptsUnchecked" | "allowsDowntime" | "by"> &
  Partial<Pick<RestartRequest, "acceptsUnsafeSettings" | "ignored" | "requiredSettings">>

/**
 * A turn at which an earlier run stopped is only waited for if its command succeeded and its nodes have restarted.
 * Otherwise it runs again.
 */
export const requestOf = (
  terms: Terms,
  { done, homes, left, requiredSettings = [], started }: RestartProgress,
  view: View
): RestartRequest => {
  // A restart is not expected to fix a faulty replica, so handing back to one would be refused at the very end.
  const faulty = atBest(view).reading.findings.flatMap(({ impairs, members }) => (impairs === "copy" ? members : []))
  const leaders = Object.entries(leadersIn(view)).filter(
    ([, leader]) => ![...view.draining, ...faulty].includes(leader)
  )
  const request = {
    ignored: [],
    ...terms,
    baseline: view.reading,
    done,
    left,
    originalLeaders: { ...Object.fromEntries(leaders), ...homes },
    requiredSettings: [...requiredSettings, ...(terms.requiredSettings ?? [])],
    unmovable: [],
    interrupted: started?.node
  }
  const runIds = new Map(Object.entries(started?.succeeded ?? {}))
  const restarted = view.nodes.filter(
    (node) => left.includes(node.name) && hasRestarted(runIds.get(node.name), node, false)
  )
  if (runIds.size === 0 || restarted.length < runIds.size) return request
  const nodes = [...runIds.keys()]
  const { by } = terms
  const members = view.nodes
    .filter((node) => restarted.some((one) => turnPlaceOf(one, by) === turnPlaceOf(node, by)))
    .map(({ name }) => name)
  const before = view.nodes.map((node) => ({ ...node, runId: runIds.get(node.name) ?? node.runId }))
  return { ...request, turn: { nodes, members }, result: { before, seenDown: [] } }
}
