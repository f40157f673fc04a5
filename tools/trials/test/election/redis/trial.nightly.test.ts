import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { Effect } from "effect"
import { assert, it } from "vitest"

import { brokenOnRedis, redisTrial } from "../../../src/election/redis/redisTrial.ts"

const suite = "the election's trial on Redis"
const isAvailable = requireEngine("valkey", suite).available && requireCapability("network-namespaces", suite).available

it.skipIf(!isAvailable)("a failover that loses writes repeats the token of SET NX PX, and none of ours", async () => {
  const results = await Effect.runPromise(redisTrial("valkey-sentinel", 1, () => {}))
  assert.deepStrictEqual(brokenOnRedis(results), [])
  assert.isTrue(results.some(({ sharedTokens }) => sharedTokens > 0))
})
