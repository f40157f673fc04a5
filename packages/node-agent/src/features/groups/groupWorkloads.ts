/** Groups as a workload: a drain waits until the node leads no group, and a batch may pin a group's leader. */
import { fewOf } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { Effect } from "effect"

import { NotThere, TargetUnfit } from "../../api/problems.ts"
import { groupPhrase } from "../../core/groupPhrase.ts"
import { votersOf } from "../../engines/core/survival.ts"
import { EngineHealth, recentPoll } from "../../engines/EngineHealth.ts"
import { leaderOf, nodesOfReplica } from "../../engines/groups/core/polledGroups.ts"
import { livingAgents } from "../../peers/gather.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import type { Workload } from "../drain/responses.ts"
import { type CheckedPin, Workloads, type WorkloadSource } from "../drain/Workloads.ts"
import { findTarget } from "./core/transferRules.ts"
import { unreadGroups } from "./core/unreadGroups.ts"
import { Groups } from "./Groups.ts"

const byHand =
  "this agent does not transfer leaders: set locality.mode to act, with a policy other than nearestPeer, or run coterie leader GROUP --transfer NODE"

/** An agent knows only for its own node whether leaders are moved automatically, and whether the engine refuses that. */
export const groupWorkloads = Effect.gen(function* () {
  const { placer } = yield* Groups
  const health = yield* EngineHealth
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
    const view = yield* health.poll()
    const led = view.groups.flatMap((group): ReadonlyArray<Workload> => {
      const { name } = group
      const leader = leaderOf(group)
      if (leader === undefined || !nodesOf(leader).includes(node)) return []
      // A platform's agent stops watching a replica that has moved, perhaps before the others have seen the next leader.
      if (leader.agents.length === 0 && !(isPlatform() && livingAgents(all).includes(node)))
        return [{ kind, name, stays: `${leader.member} has no live agent to move its leaders: start its agent` }]
      if (isByHand && leader.agents.length > 0) return [{ kind, name, stays: byHand }]
      const others = votersOf(group).filter((replica) => replica !== leader)
      if (others.length > 0 && others.every((other) => nodesOf(other).some((id) => drained.includes(id))))
        return [{ kind, name, stays: "every other voter is drained too: undrain one" }]
      const waitsFor = ownPlacer?.obstacleOf(name)
      return [{ kind, name, ...(waitsFor !== undefined && { waitsFor }) }]
    })
    const isAlive = all.some(({ id, state }) => id === node && state === "alive")
    return [...led, ...unreadGroups(view, node, isAlive)]
  })
  const services = yield* Effect.context<EngineHealth | Groups | Membership>()
  return {
    kind,
    on,
    // On a platform, the replicas can follow to any other node.
    lastFor: (node, leaving) =>
      isPlatform() ? Effect.undefined : Effect.provideContext(groupsNeeding(node, leaving), services),
    checkPin: (pin, decided) =>
      "group" in pin ? Effect.provideContext(checkGroupPin(pin.group, pin.node, decided), services) : Effect.undefined
  } satisfies WorkloadSource
})

/** The groups whose other voters are all leaving or down. A group of one has nowhere to go anyway. */
const groupsNeeding = Effect.fnUntraced(function* (node: string, leaving: ReadonlySet<string>) {
  const nodesOf = nodesOfReplica(yield* (yield* Membership).members)
  const { groups } = yield* recentPoll
  const names = groups.flatMap((group) => {
    const voters = votersOf(group)
    const able = voters.filter((one) => one.state !== "down" && !nodesOf(one).some((id) => leaving.has(id)))
    return voters.length > 1 && able.length > 0 && able.every((one) => nodesOf(one).includes(node)) ? group.name : []
  })
  const [first, ...others] = names
  if (first === undefined) return undefined
  return others.length === 0 ? `the leadership of ${groupPhrase(first)}` : `the leadership of groups ${fewOf(names)}`
})

/**
 * Checks a batch's request to pin a group's leader, and returns the replica that `node` stands for. A pin transfers
 * nothing by itself; the agents' placement follows it.
 */
const checkGroupPin = Effect.fnUntraced(function* (group: string, node: string, { drained }: Decided) {
  const { placer } = yield* Groups
  const { groups } = yield* recentPoll
  const view = groups.find((known) => known.name === group)
  if (view === undefined) {
    const known =
      groups.length === 0
        ? "no agent manages an engine with groups"
        : `known: ${fewOf(groups.map((other) => other.name))}`
    return yield* new NotThere({ detail: `there is no group ${group}; ${known}` })
  }
  const members = yield* (yield* Membership).members
  const target = findTarget(
    view,
    node,
    members.map(({ address, id }) => ({ id, address, isDraining: drained.includes(id) }))
  )
  if (target._tag === "Unfit") {
    const { detail, reason } = target
    return yield* reason === "unknownMember" ? new NotThere({ detail }) : new TargetUnfit({ detail, reason })
  }
  const { replica } = target
  // `findTarget` accepts the present leader even on a draining node.
  const draining = view.copies
    .filter(({ member }) => member === replica)
    .flatMap(nodesOfReplica(members))
    .find((name) => drained.includes(name))
  if (draining !== undefined)
    return yield* new TargetUnfit({
      detail: `${draining} is draining and would give leadership up again`,
      reason: "draining"
    })
  const moves = view.leader === replica || (yield* placer)?.evacuates === true
  const note = `this agent does not transfer leaders (locality.mode, locality.policy): coterie pin group ${group} ${node} moves the leader`
  return { node: replica, notes: moves ? [] : [note] } satisfies CheckedPin
})
