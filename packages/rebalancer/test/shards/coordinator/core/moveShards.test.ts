import { assert, it } from "vitest"

import { planShards } from "../../../../src/planner/core/planShards.ts"
import { removeOwner, setTarget } from "../../../../src/shards/coordinator/core/kindState.ts"
import { giveShards } from "../../../../src/shards/coordinator/core/moveShards.ts"
import { makeCluster } from "../../../support/shardCluster.ts"

it("a shard whose finalizers still run at its target goes elsewhere, and gets its standbys anew", () => {
  const cluster = makeCluster({ shards: 1 })
  for (const node of ["a", "b"]) cluster.join(node)
  cluster.pass(3000)
  const { coordinator: state, nowMillis } = cluster
  const kind = state.kinds.get("rooms")
  const [target, other] = kind.hosts.values()
  removeOwner(kind, 0, { cause: "orphaned", nowMillis })
  setTarget(kind, 0, target, "orphaned")
  target.ending = new Set([0])
  kind.copies = { isPlacementDue: false }

  giveShards({ state, nowMillis, effects: [] }, kind, target)
  assert.isTrue(other.incoming.has(0))
  assert.isTrue(kind.copies.isPlacementDue)
})

it("a host whose finalizer never ends gets another shard instead of that one", () => {
  let stuck
  // It prefers the stuck shard, as a planner may.
  const cluster = makeCluster({ shards: 2 }, (snapshot) => {
    const plan = planShards(snapshot, { maxMoves: Infinity })
    const mayMove = stuck !== undefined && !snapshot.resting.includes(stuck)
    const [move] = plan.moves
    return mayMove && move?.to === "b" ? { ...plan, moves: [{ ...move, shard: stuck }] } : plan
  })
  for (const node of ["a", "b"]) cluster.join(node)
  cluster.pass(3000)
  ;[stuck] = cluster.hosts.get("b").shards.keys()
  cluster.held.add("b")
  cluster.decide({ drained: ["b"] })
  cluster.pass(30_000)
  assert.strictEqual(cluster.counts().a, 2)

  cluster.decide({})
  cluster.pass(5000)
  assert.strictEqual(cluster.counts().a, 2)
  cluster.pass(10_000)
  assert.deepStrictEqual([...cluster.hosts.get("a").shards.keys()], [stuck])
})
