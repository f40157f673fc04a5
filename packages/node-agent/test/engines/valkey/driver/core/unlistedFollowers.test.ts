import { assert, it } from "vitest"

import { readClusterNodes } from "../../../../../src/engines/valkey/driver/core/clusterNodes.ts"
import { unlistedFollowers } from "../../../../../src/engines/valkey/driver/core/unlistedFollowers.ts"

const nodes = readClusterNodes(
  "a 10.0.0.1:6379@16379 master - 0 0 1 connected\nb 10.0.0.2:6379@16379 slave a 0 0 1 connected"
)
const withFollower = (slave0: string) =>
  unlistedFollowers([
    { id: "a", address: "a.example:6379", answer: { id: "a", nodes, fields: { slave0 } } },
    { id: "b", address: "b.example:6379", answer: { id: "b", nodes, fields: {} } }
  ])

it.each([
  ["a replica that answers under its host name", "ip=10.0.0.2,port=6379,state=online,offset=1,lag=0", []],
  ["a follower at another address", "ip=10.0.0.9,port=6379,state=online,offset=1,lag=1", ["10.0.0.9:6379"]],
  ["one with IPv6", "ip=fd00::9,port=6379,state=online,offset=1,lag=0", ["[fd00::9]:6379"]],
  ["one that sends no acknowledgements", "ip=10.0.0.9,port=6379,state=online,offset=1,lag=12", []],
  ["a backup tool, which has no port", "ip=10.0.0.9,port=0,state=online,offset=1,lag=0", []]
])("tells whether the cluster lists %s", (_, line, addresses) =>
  assert.deepStrictEqual(
    withFollower(line),
    addresses.map((address) => ({ address, primaryId: "a" }))
  )
)
