import * as fc from "fast-check"
import { assert, describe, it } from "vitest"

import { judgeFailovers, placePrimaries } from "../../../../../src/features/slots/primaries/core/placePrimaries.ts"
import type { ShardRoles } from "../../../../../src/features/slots/primaries/core/shardRoles.ts"

/** Each shard is the hosts of its servers, the primary first: "xy". A capital letter is a replica that is not in sync. */
const shardsOf = (layout: ReadonlyArray<string>, zones: Record<string, string> = {}): ReadonlyArray<ShardRoles> =>
  layout.map((hosts, index) => {
    const [primary, ...replicas] = hosts.split("").map((letter, copy) => {
      const host = letter.toLowerCase()
      const name = `${host}:${index}${copy}`
      return {
        id: name,
        name,
        address: name,
        host,
        zone: zones[host],
        unfit: letter === host ? undefined : "is not in sync"
      }
    })
    return { name: `${index}`, ranges: [], epoch: 0, primary, replicas }
  })

const steps = (shards: ReadonlyArray<ShardRoles>, zone?: string) =>
  placePrimaries(shards, zone).map(({ replica, shard }) => `${shard.name} to ${replica.host}`)

/** Takes the first step of each plan, as the agents do. */
const settle = (shards: ReadonlyArray<ShardRoles>, zone?: string, left = 60): ReadonlyArray<ShardRoles> => {
  const [next] = placePrimaries(shards, zone)
  if (next === undefined) return shards
  assert.isAbove(left, 0, "the failovers never end")
  const { replica, shard } = next
  const replicas = shard.replicas.map((other) => (other === replica ? shard.primary : other))
  return settle(shards.with(shards.indexOf(shard), { ...shard, primary: replica, replicas }), zone, left - 1)
}

const squares = (hosts: ReadonlyArray<string>) =>
  [...Map.groupBy(hosts, (host) => host).values()].reduce((sum, { length }) => sum + length ** 2, 0)

const layouts = fc.array(fc.stringMatching(/^[a-e]{1,3}$/), { minLength: 1, maxLength: 7 })

describe("the placement of primaries", () => {
  it("relieves a host whose loss would stop the cluster, and says so", () => {
    const [only, ...more] = placePrimaries(shardsOf(["yx", "yz", "zx"]), undefined)
    assert.deepStrictEqual([only.replica.name, more], ["x:01", []])
    assert.strictEqual(only.reason, "host y holds 2 of 3 primaries, so its loss would stop the cluster")
  })

  it("makes room first, so that no step fills another host", () =>
    assert.deepStrictEqual(steps(shardsOf(["yX", "yz", "zx"])), ["2 to x", "1 to z"]))

  it("gives the steps of one plan the same reason, so that the status names them together", () =>
    assert.lengthOf(new Set(placePrimaries(shardsOf(["yX", "yz", "zx"]), undefined).map(({ reason }) => reason)), 1))

  it("waits for a replica that has just started, and takes no detour meanwhile", () => {
    const shards = shardsOf(["yx", "yz", "zx"])
    Object.assign(shards[0].replicas[0], { passedOver: "has just started", isNew: true })
    assert.deepStrictEqual(steps(shards), ["0 to x"])
    Object.assign(shards[0].replicas[0], { passedOver: "is about to stop", isNew: false })
    assert.deepStrictEqual(steps(shards), ["2 to x", "1 to z"])
  })

  it("promotes no replica that is unfit", () => assert.isEmpty(steps(shardsOf(["yX", "yz", "zX"]))))

  it("prefers a zone only where the spread stays as even", () => {
    const zones = { x: "a", y: "b", z: "c", w: "d" }
    assert.deepStrictEqual(steps(shardsOf(["xw", "yw", "zw"], zones), "d"), ["0 to w"])
    assert.isEmpty(steps(shardsOf(["wx", "yw", "zw"], zones), "d"))
  })

  it("spreads over zones though the hosts are even, unless a zone is unknown", () => {
    const layout = ["xw", "y", "z", "v"]
    assert.deepStrictEqual(steps(shardsOf(layout, { x: "a", y: "a", z: "a", v: "b", w: "b" })), ["0 to w"])
    assert.isEmpty(steps(shardsOf(layout, { x: "a", y: "a", z: "a", v: "b" })))
  })

  it("reaches the most even spread over hosts that there is", () =>
    fc.assert(
      fc.property(layouts, (layout) => {
        const choices = layout.reduce(
          (all, hosts) => all.flatMap((some) => hosts.split("").map((host) => some.concat(host))),
          [[]]
        )
        const reached = settle(shardsOf(layout)).map(({ primary }) => primary.host)
        assert.strictEqual(squares(reached), Math.min(...choices.map(squares)))
      }),
      { numRuns: 300 }
    ))

  it("comes to rest, whatever the zones", async () => {
    const zone = fc.constantFrom("p", "q", "r", undefined)
    const zones = fc.record({ a: zone, b: zone, c: zone, d: zone, e: zone })
    await fc.assert(
      fc.property(layouts, zones, zone, (layout, ofHosts, preferred) =>
        assert.isEmpty(steps(settle(shardsOf(layout, ofHosts), preferred), preferred))
      ),
      { numRuns: 500 }
    )
  })

  it("has a primary that must stop hand over to another host, and to the emptiest", () => {
    const shards = shardsOf(["xxyWz", "y", "v"])
    assert.strictEqual(judgeFailovers(shards, undefined).successor(shards[0]).host, "z")
  })
})
