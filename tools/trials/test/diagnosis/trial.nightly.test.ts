import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { describeSeed } from "../../src/diagnosis/report.ts"
import { runSeeds } from "../../src/diagnosis/runSeeds.ts"

const suite = "the trial of the diagnosis"
const gates = [
  requireCapability("network-namespaces", suite),
  ...["rqlite", "etcd", "etcdctl", "nats", "valkey", "redis8"].map((engine) => requireEngine(engine, suite))
]

it.live.skipIf(gates.some(({ available }) => !available))(
  "the diagnosis and ok-to-stop agree with a real client on every engine",
  () =>
    Effect.gen(function* () {
      const engines = ["rqlite", "etcd", "nats", "valkey", "redis"]
      const results = yield* runSeeds({ engines, seeds: [1], parallel: 2 })
      const failed = results.filter(({ failures }) => failures.length > 0)
      assert.isEmpty(failed, ["npm run trial:diagnosis -- --seed 1", ...failed.map(describeSeed)].join("\n"))
    }),
  600_000
)
