/** Two processes with the id of one node, as after a copied machine or a restored snapshot. */
import { HeartbeatMembership } from "@coterie/membership"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"

import { Election, HeartbeatLeaseTransport, LeasedQuorumElection, PromiseStore } from "../../../src/index.ts"
import { present } from "../../support/present.ts"

const peers = ["a", "b", "c"].map((id) => ({ id, address: id }))

type Node = Election["Service"]

/** Starts nodes at places of one network. */
const makeNetwork = Effect.map(makeMemoryNetwork, (network) => ({
  network,
  start: (self: string, { at = self } = {}) =>
    Effect.map(
      Layer.build(
        Layer.fresh(
          LeasedQuorumElection.layer().pipe(
            Layer.provide([HeartbeatLeaseTransport.layer, PromiseStore.layerMemory]),
            Layer.provide(HeartbeatMembership.layer({ cluster: "test", self, peers })),
            Layer.provide(network.layer(at))
          )
        )
      ),
      Context.get(Election)
    )
}))

const leadersOf = (nodes: ReadonlyArray<Node>) => Effect.filter(nodes, (node) => node.isLeader)

/** Lets seconds pass, and returns the most leaders that there were at once. */
const mostLeaders = Effect.fnUntraced(function* (nodes: ReadonlyArray<Node>, seconds: number) {
  let most = 0
  for (let step = 0; step < seconds * 10; step++) {
    yield* TestClock.adjust("100 millis")
    most = Math.max(most, (yield* leadersOf(nodes)).length)
  }
  return most
})

/** Collects the ids that are said to be doubled. */
const collect = () => {
  const said: Array<unknown> = []
  const logger = Logger.make(({ message }) => {
    const [, fields] = (Array.isArray(message) ? message : []) as ReadonlyArray<
      { readonly event?: unknown; readonly id?: unknown } | undefined
    >
    if (fields?.event === "election.doubled_id") said.push(fields.id)
  })
  return { said, layer: Logger.layer([logger]) }
}

describe("a second process with the leader's id", () => {
  it.effect("does not lead, the leader goes on, and everybody says so once", () => {
    const { layer, said } = collect()
    return Effect.gen(function* () {
      const { start } = yield* makeNetwork
      const nodes = yield* Effect.forEach(["a", "b", "c"], (self) => start(self))
      yield* mostLeaders(nodes, 5)
      const leader = present((yield* leadersOf(nodes))[0])
      const { term } = yield* leader.leadership
      const clone = yield* start(leader.self, { at: "elsewhere" })
      assert.strictEqual(yield* mostLeaders([...nodes, clone], 30), 1)
      assert.isTrue(yield* leader.isLeader)
      assert.strictEqual((yield* leader.leadership).term, term)
      assert.deepStrictEqual(said, [leader.self, leader.self, leader.self, leader.self])
    }).pipe(Effect.provide(layer))
  })

  it.effect("a restart is no second process", () => {
    const { layer, said } = collect()
    return Effect.gen(function* () {
      const { start } = yield* makeNetwork
      const nodes = yield* Effect.forEach(["a", "b"], (self) => start(self))
      yield* Effect.scoped(Effect.andThen(start("c"), TestClock.adjust("5 seconds")))
      const again = yield* start("c")
      assert.strictEqual(yield* mostLeaders([...nodes, again], 30), 1)
      assert.deepStrictEqual(said, [])
    }).pipe(Effect.provide(layer))
  })
})
