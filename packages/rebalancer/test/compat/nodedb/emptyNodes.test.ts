import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"

import type { ControlState } from "../../../src/compat/nodedb/core/controlState.ts"
import { removeNode, setNodeState } from "../../../src/compat/nodedb/core/topology.ts"
import {
  activeTopology,
  ControlStore,
  ElectionGate,
  LoadMetrics,
  MigrationDispatcher,
  Rebalancer,
  uniformRouting
} from "../../../src/index.ts"
import { load } from "../../support/loads.ts"
import { makeMembership } from "../../support/membership.ts"

const nodes = ["a", "b", "c", "d", "e"]
const cluster: ControlState = {
  topology: activeTopology(nodes.map((id) => ({ id, address: id }))),
  routing: uniformRouting({ groups: 64, nodes, replicationFactor: 1 })
}

const equalLoads = LoadMetrics.layerFrom(Effect.succeed(nodes.map((id) => load(id, { shardsLed: 13 }))))

/** Groups that each node leads after a few sweeps. */
const ledAfterSweeps = Effect.fnUntraced(function* (
  state: ControlState,
  gone: "alive" | "dead" | "left",
  loads: Layer.Layer<LoadMetrics> = equalLoads
) {
  const store = yield* Layer.build(ControlStore.layerMemory(state))
  const membership = yield* makeMembership({ a: "alive", e: gone })
  const rebalancer = Rebalancer.layer({ maxMovesTotal: 5 }).pipe(
    Layer.provide([loads, ElectionGate.layerAlwaysReady, MigrationDispatcher.layerControlStore, membership.layer]),
    Layer.provideMerge(Layer.succeedContext(store))
  )
  return yield* Effect.gen(function* () {
    const { sweepOnce } = yield* Rebalancer
    for (let sweep = 0; sweep < 4; sweep++) {
      yield* sweepOnce
      yield* Effect.repeat(Effect.yieldNow, { times: 50 })
    }
    const { groups } = (yield* (yield* ControlStore).read).state.routing
    return nodes.map((id) => [...groups].filter(([group, { leader }]) => group > 0 && leader === id).length)
  }).pipe(Effect.provide(rebalancer))
})

describe("whichever planner decides", () => {
  it.effect.each([
    ["draining", { ...cluster, topology: setNodeState(cluster.topology, "e", "draining") }, "alive"],
    ["removed from the topology", { ...cluster, topology: removeNode(cluster.topology, "e") }, "alive"],
    ["dead", cluster, "dead"],
    ["gone", cluster, "left"]
  ] as const)("a node that is %s leads nothing after a few sweeps", ([, state, gone]) =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* ledAfterSweeps(state, gone), [16, 16, 16, 16, 0])
    })
  )

  it.effect.each([
    ["a node is busy", Effect.succeed(nodes.map((id) => load(id, { cpuUtilization: 0.95 })))],
    ["nobody tells the loads", Effect.fail("scrape failed")]
  ] as const)("a dead node is emptied also while %s", ([, loads]) =>
    Effect.gen(function* () {
      const led = yield* ledAfterSweeps(cluster, "dead", LoadMetrics.layerFrom(loads))
      assert.deepStrictEqual(led, [16, 16, 16, 16, 0])
    })
  )

  it.effect("nothing moves while everybody is well and equally loaded", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* ledAfterSweeps(cluster, "alive"), [13, 13, 13, 13, 12])
    })
  )
})
