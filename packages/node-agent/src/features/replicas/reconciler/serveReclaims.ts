/**
 * Defragments a local replica for the coordinator, or clears its group's alarm. A fresh reading decides whether that is
 * still safe.
 */
import type { ChangeOutcome, GroupMembers, MembersView } from "@coterie/election"
import { Duration, Effect, Fiber } from "effect"

import { Failed, fromSentence, toSentence } from "../../../hosting/replicaFailure.ts"
import { delegate } from "../../../peers/delegate.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { InspectingNode } from "../health/Inspector.ts"
import { storageCall, type StorageOrder } from "../model/storageCalls.ts"
import type { WatchedStorage } from "../node/watchStorage.ts"
import { handOver } from "./handOver.ts"
import type { WithPortClosed } from "./servePorts.ts"

export type ReclaimAt = Effect.Success<ReturnType<typeof serveReclaims>>

/** Serves until the scope closes. Returns the function that gives an order to any node. */
export const serveReclaims = Effect.fnUntraced(function* (
  node: InspectingNode,
  watched: WatchedStorage,
  withPortClosed: WithPortClosed | undefined
) {
  const { required } = yield* Overrides
  const scope = yield* Effect.scope
  const reclaim = Effect.fnUntraced(function* (order: StorageOrder) {
    const { action, group } = order
    const driver = yield* fromSentence(node.engine.members)
    if (driver?.storage === undefined) return false
    const storage = driver.storage
    const deadline = node.settings().giveUpAfter
    if (action === "clearAlarm") return yield* accepted(storage.clearAlarm(group))
    if (!(yield* stepAside(order, driver, node))) return false
    const work = accepted(storage.defragment(group, deadline))
    return yield* withPortClosed?.(order, Duration.toMillis(deadline), work) ?? work
  })
  const obey = Effect.fnUntraced(function* (order: StorageOrder) {
    yield* Effect.andThen(required, node.store.admit(order.token))
    if ((yield* watched.stateOf(order)) !== (order.action === "defragment" ? "fragmented" : "roomy")) return false
    // The engine goes on if the coordinator goes away, so the port must stay closed too.
    return yield* Fiber.join(yield* Effect.forkIn(watched.attempt(order, reclaim(order)), scope))
  }, toSentence)
  return yield* delegate(storageCall, obey, () => ({
    timeout: Duration.sum(node.settings().giveUpAfter, Duration.seconds(30))
  }))
})

const accepted = (request: Effect.Effect<ChangeOutcome>) =>
  Effect.flatMap(request, (outcome) =>
    outcome._tag === "Accepted" ? Effect.succeed(true) : Effect.fail(new Failed({ message: outcome.detail }))
  )

const reason = "the old leader's database is being defragmented"

/** Returns whether the group can now do without the replica: it follows, and all voters have caught up. */
const stepAside = Effect.fnUntraced(function* (
  order: StorageOrder,
  driver: GroupMembers["Service"],
  node: InspectingNode
) {
  const read = Effect.match(driver.read(order.group), {
    onSuccess: (view) => (isWhole(view, order) ? view : undefined),
    onFailure: () => undefined
  })
  const first = yield* read
  if (first === undefined) return false
  if (first.reading.leader === first.reading.self)
    yield* handOver(first, { ...order, reason, fence: node.store.admit(order.token) }, node)
  const view = yield* read
  return view !== undefined && view.reading.leader !== view.reading.self && !node.store.isDeposed(order.token)
})

const isWhole = ({ reading: { members, self } }: MembersView, { name }: StorageOrder): boolean =>
  members.some((one) => one.id === self && one.name === name) &&
  members.every(({ answers, isCaughtUp, isVoter }) => !isVoter || (answers && isCaughtUp))
