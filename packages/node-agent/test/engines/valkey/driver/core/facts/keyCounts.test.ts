import { assert, it } from "vitest"

import { keyCountsOf } from "../../../../../../src/engines/valkey/driver/core/facts/keyCounts.ts"

it.each(["subexpiry", "keys_with_volatile_items"])("a hash whose fields expire does not last (%s)", (name) => {
  const fields = { db0: `keys=100,expires=30,avg_ttl=5,${name}=20`, db1: "keys=7,expires=0,avg_ttl=0" }
  assert.include(keyCountsOf({ fields }).keys, { total: 107, withoutExpiry: 57 })
})
