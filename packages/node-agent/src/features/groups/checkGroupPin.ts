/** Checks a batch's request to pin a group's leader. */
import { fewOf } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { Effect } from "effect"

import { NotThere, TargetUnfit } from "../../api/problems.ts"
import type { CheckedPin } from "../drain/Workloads.ts"
import { nodesOfReplica } from "./core/planNodes.ts"
import { findTarget } from "./core/target.ts"
import { Groups } from "./Groups.ts"

/** Returns the replica that the node names. The pin transfers nothing by itself: the agents' placement follows it. */
export const checkGroupPin = Effect.fnUntraced(function* (group: string, node: string, { drained }: Decided) {
  const { observer, placer } = yield* Groups
  const { groups } = yield* observer.situation
  const view = groups.find((known) => known.group === group)
  if (view === undefined) {
    const known =
      groups.length === 0
        ? "no agent manages an engine with groups"
        : `known: ${fewOf(groups.map((other) => other.group))}`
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
  const draining = view.replicas
    .filter(({ id }) => id === replica)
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
