import type { ClusterView } from "../../../engines/EngineHealth.ts"
import type { AgentObservation } from "../../../engines/groups/Observation.ts"
import type { Workload } from "../../drain/responses.ts"
/** A node counts as empty only if all of its groups were read. */

/**
 * Stands for the groups that the node may lead unseen; empty if there are none. An engine node that is down leads
 * nothing.
 */
export const unreadGroups = (view: ClusterView, node: string, isAlive: boolean): ReadonlyArray<Workload> => {
  const unread = { kind: "groups", name: "unread" }
  const beside = view.observations.filter(
    ({ agent, groups }) => agent === node || groups.some(({ self }) => self === node)
  )
  // Without an agent beside the node, only the other agents' lists show what it leads.
  const isReplica = view.groups.some(({ copies }) => copies.some(({ member }) => member === node))
  const cut = (beside.length === 0 && isReplica ? view.observations : beside).find(
    ({ unlisted }) => unlisted !== undefined
  )
  if (cut !== undefined) return [{ ...unread, stays: `${node} may lead further groups, because ${cut.unlisted}` }]
  const failure = beside.length === 0 && isAlive && view.groups.length > 0 ? view.unread?.get(node) : undefined
  const led = new Set(view.groups.filter(({ leader }) => leader !== undefined).map(({ name }) => name))
  const [detail = failure] = beside.flatMap((observation) => problemsOf(observation, led))
  return detail === undefined ? [] : [{ ...unread, waitsFor: `what ${node} leads cannot be read; ${detail}` }]
}

/** A group that cannot be read here matters only if no other agent knows its leader. */
const problemsOf = ({ groups, trouble }: AgentObservation, led: ReadonlySet<string>): ReadonlyArray<string> => {
  if (groups.length === 0) return trouble === undefined || trouble.kind === "Unavailable" ? [] : [trouble.detail]
  return groups.flatMap(({ awake, group, self, trouble }) => {
    const isRunning = self === undefined ? trouble?.kind !== "Unavailable" : awake === true
    return trouble !== undefined && trouble.kind !== "UnknownGroup" && isRunning && !led.has(group)
      ? [trouble.detail]
      : []
  })
}
