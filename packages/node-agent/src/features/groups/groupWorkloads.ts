/** Makes a drain wait until the node leads no group. */
import { Membership } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { Effect } from "effect"

import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { livingAgents } from "../../runtime/peers/gather.ts"
import type { Workload } from "../drain/responses.ts"
import { Workloads, type WorkloadSource } from "../drain/Workloads.ts"
import { checkGroupPin } from "./checkGroupPin.ts"
import { nodesOfReplica } from "./core/planNodes.ts"
import { unreadGroups } from "./core/unreadGroups.ts"
import { Groups } from "./Groups.ts"

const byHand =
  "this agent does not transfer leaders (locality.mode, locality.policy): run coterie leader GROUP --transfer NODE"

/** Only for its own node can an agent say that it moves no leaders, or that the engine does not let it. */
export const groupWorkloads = Effect.gen(function* () {
  const { observer, placer } = yield* Groups
  const { members, self } = yield* Membership
  const { all: engines } = yield* OpenEngines
  const isPlatform = () => engines.some((engine) => engine.isHosted())
  const kind = "group"
  const workloads = yield* Workloads
  /** On a platform, the move of a leader's replica hands its leadership over. */
  const replicasLeave = Effect.fnUntraced(function* (node: string, decided: Decided) {
    const source = (yield* workloads.sources).find((one) => one.kind === "replicas")
    const held = source === undefined ? [] : yield* source.on(node, decided)
    return held.length > 0 && held.every(({ stays }) => stays === undefined)
  })
  const on = Effect.fnUntraced(function* (node: string, decided: Decided) {
    const { drained } = decided
    const all = yield* members
    const nodesOf = nodesOfReplica(all)
    const ownPlacer = node === self ? yield* placer : undefined
    const isByHand = ownPlacer?.evacuates === false && !(isPlatform() && (yield* replicasLeave(node, decided)))
    const view = yield* observer.situation
    const led = view.groups.flatMap(({ group, replicas }): ReadonlyArray<Workload> => {
      const leader = replicas.find(({ role }) => role === "leader")
      if (leader === undefined || !nodesOf(leader).includes(node)) return []
      // A platform's agent stops watching a replica that has moved, perhaps before the others have seen the next leader.
      if (leader.agents.length === 0 && !(isPlatform() && livingAgents(all).includes(node)))
        return [{ kind, name: group, stays: `${leader.id} has no live agent to move its leaders: start its agent` }]
      if (isByHand && leader.agents.length > 0) return [{ kind, name: group, stays: byHand }]
      const others = replicas.filter((replica) => replica !== leader && replica.role !== "nonVoter")
      if (others.length > 0 && others.every((other) => nodesOf(other).some((id) => drained.includes(id))))
        return [{ kind, name: group, stays: "every other voter is drained too: undrain one" }]
      const denial = ownPlacer?.denialOf(group)
      return [
        {
          kind,
          name: group,
          ...(denial !== undefined && { waitsFor: `the last transfer failed: ${denial}` })
        }
      ]
    })
    const isAlive = all.some(({ id, state }) => id === node && state === "alive")
    return [...led, ...unreadGroups(view, node, isAlive)]
  })
  const services = yield* Effect.context<Groups | Membership>()
  return {
    kind,
    on,
    checkPin: (pin, decided) =>
      "group" in pin ? Effect.provideContext(checkGroupPin(pin.group, pin.node, decided), services) : Effect.undefined
  } satisfies WorkloadSource
})
