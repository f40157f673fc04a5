import { assert, describe, it } from "vitest"

import { type RedisRun, runRedis } from "../../src/election/redis/run.ts"
import { failureOf } from "../../src/election/report.ts"
import { seedCount } from "../seedCount.ts"

const seeds = (count: number) => Array.from({ length: count }, (_, index) => index + 1)

const fails = (run: Omit<RedisRun, "seed">) =>
  seeds(40).some((seed) => failureOf(runRedis({ ...run, seed })) !== undefined)

describe.each(["sentinel", "cluster"])("a lease in servers that forget as Redis does: %s", (topology) => {
  it("never has two leaders, its tokens never fall, and mostly it has a leader", () => {
    for (const seed of seeds(seedCount(100))) {
      const measure = runRedis({ seed, topology, scenario: "forgetting" })
      assert.isUndefined(failureOf(measure), `seed ${seed}`)
      assert.isBelow(measure.noMasterMillis / measure.durationMillis, 0.25, `seed ${seed}`)
    }
  })

  it.each(["confirmWrites", "waitOutInherited", "tokensByTime"])("fails without the rule %s", (rule) =>
    assert.isTrue(fails({ topology, scenario: "forgetting", without: [rule] }))
  )
})

it("a renewal at the new primary may repeat the seq of one that was lost", () => {
  assert.isUndefined(failureOf(runRedis({ seed: 439, topology: "sentinel", scenario: "forgetting" })))
})

describe.each([
  ["split", "sentinel", "alwaysAskWitnesses"],
  ["split", "cluster", "alwaysAskWitnesses"],
  ["start during a split", "sentinel", "alwaysAskWitnesses"],
  ["start during a split", "cluster", "alwaysAskWitnesses"],
  ["silent cut", "sentinel", "alwaysAskWitnesses"],
  ["witness misses the result", "cluster", "nameNewServer"],
  ["failover and back", "sentinel", "countFailOvers"],
  ["lost release", "sentinel", "distrustRelease"],
  ["lost release", "cluster", "distrustRelease"]
])("%s: %s", (scenario, topology, rule) => {
  it("never has two leaders, its tokens never fall, and mostly it has a leader", () => {
    for (const seed of seeds(seedCount(20))) {
      const measure = runRedis({ seed, topology, scenario })
      assert.isUndefined(failureOf(measure), `seed ${seed}`)
      assert.isBelow(measure.noMasterMillis / measure.durationMillis, 0.4, `seed ${seed}`)
    }
  })

  it(`fails without the rule ${rule}`, () => assert.isTrue(fails({ topology, scenario, without: [rule] })))

  it("fails if a write counts once the known replicas have it, with none of the later rules", () => {
    const without = ["alwaysAskWitnesses", "nameNewServer", "countFailOvers", "distrustRelease"]
    assert.isTrue(fails({ topology, scenario, without }))
  })
})
