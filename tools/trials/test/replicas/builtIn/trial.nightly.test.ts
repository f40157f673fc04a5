import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { planSteps } from "../../../src/replicas/builtIn/core/planSteps.ts"
import { describeBuiltInSeed } from "../../../src/replicas/builtIn/report.ts"
import { runBuiltInSeeds } from "../../../src/replicas/builtIn/runSeeds.ts"

const suite = "the trial of the built-in host"
const gates = [requireCapability("network-namespaces", suite), requireEngine("rqlite", suite)]

// The test of the operator's guide runs etcd.
it.live.skipIf(gates.some(({ available }) => !available))(
  "groups of rqlite are created, resized, deleted and recovered during faults",
  () =>
    Effect.gen(function* () {
      const plan = planSteps("rqlite", 1, { groups: 2, megabytes: 0 })
      const [result] = yield* runBuiltInSeeds({ plans: [plan], parallel: 1 })
      assert.isEmpty(result.failures, describeBuiltInSeed(result))
    }),
  960_000
)

it.live.skipIf(gates.some(({ available }) => !available))(
  "groups of rqlite heal unattended after failed commits, a cut, a dead disk, a late mount and a hung replica",
  () =>
    Effect.gen(function* () {
      const plan = planSteps("rqlite", 2, { groups: 1, megabytes: 0, isUnattended: true })
      const [result] = yield* runBuiltInSeeds({ plans: [plan], parallel: 1 })
      assert.isEmpty(result.failures, describeBuiltInSeed(result))
      assert.lengthOf(result.history.healings, 5)
    }),
  960_000
)

it.live.skipIf(gates.some(({ available }) => !available))(
  "real tenants of rqlite keep their writes on full disks, and are moved and restored",
  () =>
    Effect.gen(function* () {
      const plan = planSteps("rqlite", 2, {
        groups: 2,
        megabytes: 0,
        hasTenants: true,
        hasThreeMachines: true
      })
      const [result] = yield* runBuiltInSeeds({ plans: [plan], parallel: 1 })
      assert.isEmpty(result.failures, describeBuiltInSeed(result))
    }),
  960_000
)

it.live.skipIf([...gates, requireEngine("xfsIo", suite)].some(({ available }) => !available))(
  "a group of rqlite keeps its writes in power cuts under load, in a move, and after a backup and a restore",
  () =>
    Effect.gen(function* () {
      const plan = planSteps("rqlite", 1, { groups: 1, megabytes: 0, hasPowerCuts: true })
      const [result] = yield* runBuiltInSeeds({ plans: [plan], parallel: 1 })
      assert.isEmpty(result.failures, describeBuiltInSeed(result))
    }),
  960_000
)
