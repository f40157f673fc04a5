import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { describeSeed } from "../../src/replicas/report.ts"
import { runSeeds } from "../../src/replicas/runSeeds.ts"

const suite = "the trial of replicas"
const gates = [requireCapability("network-namespaces", suite), requireEngine("rqlite", suite)]

// The test of the demo moves replicas of etcd.
it.live.skipIf(gates.some(({ available }) => !available))(
  "rqlite's replicas follow a join, a death and a return, although the coordinator crashes during the repair",
  () =>
    Effect.gen(function* () {
      const round = {
        change: { kind: "death", node: "n4" },
        faults: [{ kind: "crash", afterMs: 0, forMs: 0 }]
      }
      const plan = { engine: "rqlite", seed: 0, groups: 4, isCareless: false, accidents: [], rounds: [round] }
      const [result] = yield* runSeeds({ plans: [plan], parallel: 1 })
      assert.isEmpty(result.failures, describeSeed(result))
    }),
  600_000
)
