import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { Effect } from "effect"
import { assert, describe, it } from "vitest"

import { bundleHost } from "../../src/shardsTrial/bundleHost.ts"
import { runShardsTrial } from "../../src/shardsTrial/runShardsTrial.ts"

const suite = "the trial of shards"
const gates = [requireEngine("postgres", suite), requireCapability("network-namespaces", suite)]

describe.skipIf(!gates.every(({ available }) => available)).each([1, 2])(`${suite}, seed %i`, (seed) => {
  it.concurrent.each(["postgres", "peers"] as const)(
    "breaks no promise over %s",
    { timeout: 300_000 },
    async (place) => {
      const trial = Effect.flatMap(bundleHost, (program) => runShardsTrial({ place, seed, program }))
      const { failure } = await Effect.runPromise(Effect.scoped(trial))
      assert.isEmpty(
        failure,
        [`npm run trial:shards -- --seed ${seed} --over ${place}`, ...failure].join("\n")
      )
    }
  )
})
