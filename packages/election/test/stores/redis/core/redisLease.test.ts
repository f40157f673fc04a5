import { assert, it } from "vitest"

import { remember } from "../../../../src/stores/redis/core/redisLease.ts"

const lease = { holder: "a", epoch: 7, seq: 2, ttlMillis: 4000 }
const readAt = (server, seq) => ({ lease: { ...lease, seq }, server, writtenAt: server })

it("a renewal at the new primary that repeats the seq of a lost one starts the wait again", () => {
  const before = remember(undefined, readAt("old", 2), 0)
  assert.strictEqual(remember(before, readAt("new", 2), 3000).doubtedSinceMillis, 3000)
  assert.isUndefined(remember(before, readAt("new", 3), 3000).doubtedSinceMillis)
})
