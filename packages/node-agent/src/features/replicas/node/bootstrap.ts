/** A node starts a group's first replica. Creation, restore and recovery differ only in the data with which it begins. */
import type { FoundingSource } from "@coterie/rebalancer"
import { Effect, Fiber } from "effect"

import type { BootstrapCommand } from "../model/nodeCalls.ts"
import { removeReplica } from "./deletions.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

export const makeFounder = Effect.fnUntraced(function* (node: LocalNode, local: LocalReplicas) {
  const scope = yield* Effect.scope
  /** By the replica's name. It outlasts the founding, so that a doubled order cannot found the group twice. */
  const orders = new Map<string, { readonly group: string; readonly fiber: FoundingFiber }>()
  return {
    /** Returns the host's warnings, and goes on when its caller gives up. A failure leaves no replica behind. */
    found: Effect.fnUntraced(function* (order: BootstrapCommand, backup?: AsyncIterable<Uint8Array>) {
      const { group, name } = order
      const fiber =
        orders.get(name)?.fiber ?? (yield* Effect.forkIn(found(order, backup, node, local), scope))
      orders.set(name, { group, fiber })
      return yield* Fiber.join(fiber)
    }),
    /** The groups whose first replica this node is building. */
    founding: (): ReadonlyArray<string> =>
      [...orders.values()].flatMap(({ fiber, group }) => (fiber.pollUnsafe() === undefined ? [group] : []))
  }
})

type FoundingFiber = Fiber.Fiber<ReadonlyArray<string>, string>

const found = Effect.fnUntraced(function* (
  order: BootstrapCommand,
  backup: AsyncIterable<Uint8Array> | undefined,
  node: LocalNode,
  local: LocalReplicas
) {
  const { group, name, spec, token, wanted } = order
  const { host, store } = node
  yield* store.admit(token)
  const source = yield* firstData(order, backup, local)
  const replica = yield* host.prepare(group, name, spec)
  const begin = Effect.gen(function* () {
    // The record comes first, so that no coordinator takes the replica for a rival, or gives it another id.
    yield* local.list
    const identity = { ...order.identity, addresses: [replica.peerAddress] }
    const joined = { id: identity.id, epoch: identity.epoch }
    yield* local.report({ token, assign: [{ group, name, identity, joined, wanted }] })
    yield* store.admit(token)
    if (store.records().records?.some((one) => one.name === name && one.joined?.id === joined.id) !== true)
      return yield* Effect.fail(`the record of ${name} could not be stored`)
    return yield* host.found(replica, source)
  })
  const warnings = yield* Effect.tapError(begin, () => Effect.ignore(removeReplica(replica, node, local)))
  yield* local.report({ refresh: group })
  return warnings
})

const firstData = Effect.fnUntraced(function* (
  { group, survivor }: BootstrapCommand,
  bytes: AsyncIterable<Uint8Array> | undefined,
  local: LocalReplicas
): Effect.fn.Return<FoundingSource, string> {
  if (survivor === undefined) return bytes === undefined ? { _tag: "empty" } : { _tag: "backup", bytes }
  const replica = (yield* local.list).find((one) => one.group === group && one.name === survivor)
  if (replica === undefined) return yield* Effect.fail(`list() omits ${survivor} of group ${group}`)
  return { _tag: "survivor", replica }
})
