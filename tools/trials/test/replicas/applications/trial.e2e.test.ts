import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { bundleAgent } from "../../../src/harness/bundleAgent.ts"
import { describeApplications, runApplications } from "../../../src/replicas/applications/runApplications.ts"

const suite = "the trial of applications"
const gates = [requireCapability("network-namespaces", suite), requireEngine("etcd", suite)]

it.live.skipIf(gates.some(({ available }) => !available))(
  "etcd3 keeps its address, its lease and its watch while all three replicas move",
  () =>
    Effect.gen(function* () {
      const plans = [{ engine: "etcd", seed: 1, applications: ["etcd3"], steps: ["drains"] }]
      const [result] = yield* runApplications({ plans, parallel: 1, program: yield* bundleAgent })
      assert.isEmpty(result.failures, describeApplications(result))
    }),
  400_000
)
