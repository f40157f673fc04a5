import { assert, it } from "vitest"

import { giveShards } from "../../../../src/shards/coordinator/core/moveShards.ts"
import { removeOwner, setTarget } from "../../../../src/shards/coordinator/core/space.ts"
import { makeCluster } from "../../../support/shardCluster.ts"

it("a shard whose finalizers still run at its target goes elsewhere, and gets its standbys anew", () => {
  const cluster = makeCluster({ shards: 1 })
  for (const node of ["a", "b"]) cluster.join(node)
  cluster.pass(3000)
  const { coordinator: state, nowMillis } = cluster
  const space = state.spaces.get("rooms")
  const [target, other] = space.hosts.values()
  removeOwner(space, 0, { cause: "orphaned", nowMillis })
  setTarget(space, 0, target, "orphaned")
  target.ending = new Set([0])
  space.copies = { isPlacementDue: false }

  giveShards({ state, nowMillis, effects: [] }, space, target)
  assert.isTrue(other.incoming.has(0))
  assert.isTrue(space.copies.isPlacementDue)
})
