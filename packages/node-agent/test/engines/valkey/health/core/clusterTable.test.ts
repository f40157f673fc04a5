import { assert, it } from "vitest"

import { clusterTable } from "../../../../../src/engines/valkey/health/core/clusterTable.ts"
import { recorded } from "../recorded.ts"

it.each([
  ["a", "a2"],
  ["a2", "a"]
])("shows %s, which owns the slots, as the primary of a shard whose two primaries have failed", (owner, former) => {
  const { dies, line, survey } = recorded()
  const shard = survey.shards.find(({ ranges }) => ranges[0].first === 0)
  for (const server of shard.servers) {
    dies(server.id)
    Object.assign(server, { role: "primary", isOnline: false })
  }
  shard.primary = undefined
  line(owner, { slots: shard.ranges })
  line(former, { slots: [] })
  assert.strictEqual(clusterTable(survey)[0].primary.id, owner)
})
