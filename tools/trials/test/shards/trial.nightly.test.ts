import { requireCapability, requireEngine, requireKubernetes } from "@coterie/tools-engines"
import { Effect } from "effect"
import { assert, describe, it } from "vitest"

import { bundleHost } from "../../src/shards/bundleHost.ts"
import type { Place } from "../../src/shards/planFaults.ts"
import { runShardsTrial, type ShardsTrialOptions } from "../../src/shards/runShardsTrial.ts"

const suite = "the trial of shards"
const gates = [requireEngine("postgres", suite), requireCapability("network-namespaces", suite)]

const isAvailable = gates.every(({ available }) => available)

/** Empty when the run passed. Otherwise its command and what went wrong. */
const failureOf = async (place: Place, seed: number, options: Pick<ShardsTrialOptions, "kinds"> = {}) => {
  const trial = Effect.flatMap(bundleHost, (program) => runShardsTrial({ ...options, place, seed, program }))
  const { failure } = await Effect.runPromise(Effect.scoped(trial))
  return failure.length === 0 ? "" : [`npm run trial:shards -- --seed ${seed} --over ${place}`, ...failure].join("\n")
}

// With this seed, the shards have state over PostgreSQL and none over peers.
describe.skipIf(!isAvailable)("the trial of shards", () => {
  it.concurrent.each(["postgres", "peers"] as const)(
    "breaks no promise over %s",
    { timeout: 300_000 },
    async (place) => {
      const failure = await failureOf(place, 1)
      assert.isEmpty(failure, failure)
    }
  )
})

it.skipIf(!isAvailable || !requireKubernetes(suite).available)(
  `${suite} breaks no promise over Kubernetes`,
  { timeout: 600_000 },
  async () => {
    // The runs above have the faults that don't touch the store.
    const kinds = ["kill", "terminate", "storeDown", "emptied", "restored", "rotated"] as const
    const failure = await failureOf("kubernetes", 1, { kinds })
    assert.isEmpty(failure, failure)
  }
)
