/** Takes the leadership away from a local replica. */
import type { MembersView } from "@coterie/election"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Effect } from "effect"

import { Refused, type ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { Turns } from "../../drain/Turns.ts"
import type { InspectingNode } from "../health/Inspector.ts"
import { markOf } from "../model/core/marks.ts"
import type { Named } from "../model/core/Named.ts"
import { healthOf } from "../model/core/replicaHealth.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { findFaults } from "./findFaults.ts"

interface Handover {
  /** In order of preference. */
  readonly successors: ReadonlyArray<string>
  readonly fence: Effect.Effect<void, ReplicaFailure>
  readonly reason: string
  /** The handover goes on although the turns cannot be read. */
  readonly skipsTurn?: boolean
}

/** Does nothing if the group cannot be inspected now. */
export const handOver = Effect.fnUntraced(function* (
  view: MembersView,
  { fence, reason, skipsTurn = false, successors }: Handover,
  node: InspectingNode
) {
  const { group, members } = view.reading
  const faults = yield* findFaults(node, view.reading)
  if (typeof faults === "string") return
  const successor = successors.find((name) => faults?.mayNotLead.some((one) => one.name === name) !== true)
  const member = members.find(({ name }) => name === successor)?.id
  if (member === undefined) return yield* new Refused({ message: "it leads, and no other voter is fit to lead" })
  const change = { _tag: "TransferLeadership", member } as const
  yield* node.executor.changeMembers(view, {
    group,
    change,
    fence,
    cause: { kind: "replicas", reason },
    read: Effect.succeed(faults?.found),
    acceptsUnchecked: true,
    successors: skipsTurn ? [] : undefined
  })
})

const isIn = (nodes: ReadonlySet<string>, name: string) =>
  nodes.has(name) || nodes.has(nodeOfReplica(name, nodes) ?? "")

/** As in a move, a node that is being restarted gets no leadership, and a drained one comes last. */
const inOrder = Effect.fnUntraced(function* (names: ReadonlyArray<string>, inTurn: ReadonlySet<string>) {
  const drained = new Set((yield* (yield* Overrides).current).drained)
  return names
    .filter((name) => !isIn(inTurn, name))
    .toSorted((one, other) => Number(isIn(drained, one)) - Number(isIn(drained, other)))
})

/**
 * A damaged leader serves wrong reads through every other voter, so this waits neither for a coordinator nor for the
 * end of a pause. Without an agents' leader, the last known turns count.
 */
export const deposeDamaged = Effect.fnUntraced(function* (node: InspectingNode, { observed }: NodeCalls) {
  const { engine, host, marks, settings } = node
  const depose = Effect.fnUntraced(
    function* ({ group, name }: Named) {
      if ((yield* engine.session().groups?.status(group) ?? Effect.undefined)?.leader !== name) return
      const view = yield* (yield* engine.members)?.read(group) ?? Effect.undefined
      const turns = yield* Turns
      const confirmed = yield* turns.confirmed
      const successors = yield* inOrder(
        view?.reading.members.flatMap((one) =>
          one.isVoter && one.isCaughtUp && !markOf(marks.current(), { group, name: one.name }) ? one.name : []
        ) ?? [],
        new Set(confirmed ?? (yield* turns.nodes))
      )
      if (view !== undefined && successors.length > 0)
        yield* handOver(
          view,
          { successors, fence: Effect.void, reason: "the old leader is damaged", skipsTurn: confirmed === undefined },
          node
        )
    },
    Effect.timeout("20 seconds"),
    Effect.catch(() => Effect.sleep(settings().interval))
  )
  const poll = Effect.suspend(() => {
    const hasMarks = [...marks.current().values()].some(({ isSet, kind }) => isSet && kind === "damaged")
    const own = settings().mode === "act" && hasMarks ? observed() : []
    const damaged = own.filter((one) => one.isRunning && healthOf(one, marks.current()).state === "damaged")
    return Effect.forEach(damaged, depose, { concurrency: 4 })
  })
  if (host.canFound) yield* Effect.forkScoped(Effect.forever(Effect.delay(poll, "1 second")))
})
