/** Finds the owner of a shard in the copy of this process, with the address where it is reached. */
import { Membership, type NodeId } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Effect, Stream } from "effect"

import { ownerOf, type OwnerTable } from "../core/ownerTable.ts"
import type { ShardOwner } from "../model/ShardsService.ts"

/**
 * A lookup that follows the table and the members' addresses until the scope closes. An answer is made once and then
 * read from an array.
 */
export const makeOwnerLookup = Effect.fnUntraced(function* (table: OwnerTable) {
  const membership = yield* Membership
  const addresses = new Map<NodeId, string | undefined>()
  let { known } = table
  let found: Array<ShardOwner | undefined> = []

  const note = Effect.map(membership.members, (members) => {
    for (const { address, id } of members) addresses.set(id, address)
    found = []
  })
  yield* membership.changes.pipe(
    Stream.runForEach(() => note),
    keepRunning("shards"),
    Effect.forkScoped({ startImmediately: true })
  )
  yield* note

  const findOwner = (shard: number): ShardOwner | undefined => {
    const owner = ownerOf(table, shard)
    return owner && { shard, owner: owner.node, address: addresses.get(owner.node), token: owner.token }
  }
  const ownerOfShard = (shard: number): ShardOwner | undefined => {
    if (table.known !== known) {
      known = table.known
      found = []
    }
    return (found[shard] ??= findOwner(shard))
  }
  return { ownerOfShard, addressOf: (node: NodeId) => addresses.get(node) }
})
