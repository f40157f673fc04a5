import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { bundleAgent } from "../../../src/harness/bundleAgent.ts"
import { applicationsOf, stepNames } from "../../../src/replicas/applications/core/judge.ts"
import { describeApplications, runApplications } from "../../../src/replicas/applications/runApplications.ts"

const suite = "the trial of applications"
const gates = [
  requireCapability("network-namespaces", suite),
  ...["etcd", "rqlite", "kubernetes", "patroni", "postgres"].map((engine) => requireEngine(engine, suite))
]

for (const [engine, applications] of Object.entries(applicationsOf))
  it.live.skipIf(gates.some(({ available }) => !available))(
    `the applications of ${engine} keep their first configuration through maintenance and disasters`,
    () =>
      Effect.gen(function* () {
        const plans = [{ engine, seed: 1, applications, steps: stepNames }]
        const [result] = yield* runApplications({ plans, parallel: 1, program: yield* bundleAgent })
        assert.isEmpty(result.failures, describeApplications(result))
      }),
    960_000
  )
