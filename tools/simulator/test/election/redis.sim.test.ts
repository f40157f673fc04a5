import { assert, describe, it } from "vitest"

import { type RedisRun, runRedis } from "../../src/election/redis/run.ts"
import { redisRules } from "../../src/election/redis/Session.ts"
import { failureOf } from "../../src/election/report.ts"
import { findFrom, searchSeeds } from "../seedCount.ts"

const firstFailureOf = (run: Omit<RedisRun, "seed">) => findFrom(1, (seed) => failureOf(runRedis({ ...run, seed })))

const both = ["sentinel", "cluster"]

/** Each scenario, its topologies, and the rules without which it fails. */
const cases = [
  ["forgetting", both, ["confirmWrites", "waitOutInherited", "tokensByTime"]],
  ["split", both, ["alwaysAskWitnesses"]],
  ["start during a split", both, ["alwaysAskWitnesses"]],
  ["silent cut", ["sentinel"], ["alwaysAskWitnesses"]],
  ["witness misses the result", ["cluster"], ["nameNewServer"]],
  ["failover and back", ["sentinel"], ["countFailOvers"]],
  ["lost release", both, ["distrustRelease"]]
].flatMap(([scenario, topologies, rules]) => topologies.map((topology) => ({ scenario, topology, rules })))

it("every rule has a scenario that fails without it", () => {
  assert.sameMembers([...new Set(cases.flatMap(({ rules }) => rules))], [...redisRules])
})

describe.each(cases)("a lease in servers like those of Redis, $scenario: $topology", ({ rules, ...run }) => {
  const isForgetting = run.scenario === "forgetting"

  it("never has two leaders, its tokens never fall, and mostly it has a leader", () => {
    for (const seed of searchSeeds(isForgetting ? 60 : 10)) {
      const measure = runRedis({ ...run, seed })
      assert.isUndefined(failureOf(measure), `seed ${seed}`)
      assert.isBelow(measure.noMasterMillis / measure.durationMillis, isForgetting ? 0.25 : 0.4, `seed ${seed}`)
    }
  })

  it.for(rules)("fails without the rule %s", (rule) => assert.isDefined(firstFailureOf({ ...run, without: [rule] })))
})

it.for(cases.filter(({ scenario }) => scenario !== "forgetting"))(
  "$scenario: $topology fails if a write counts once the known replicas have it, with none of the later rules",
  ({ scenario, topology }) => {
    const without = ["alwaysAskWitnesses", "nameNewServer", "countFailOvers", "distrustRelease"]
    assert.isDefined(firstFailureOf({ scenario, topology, without }))
  }
)
