import { assert, describe, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { TestClock } from "effect/testing"

import { packetSizes } from "../../src/swim/core/wire/packetCodec.ts"
import { parseIpAddress } from "../../src/transport/ipAddress.ts"
import { type NameService, resolveSeed, type ServiceTarget } from "../../src/transport/seedNames.ts"
import { sealing } from "../support/sealing.ts"

const target = (host: string, priority = 0, weight = 0): ServiceTarget => ({
  host,
  port: 7001,
  priority,
  weight
})

const names: NameService = {
  hosts: (name) =>
    name === "db.example"
      ? Promise.resolve(["10.0.0.1", "2001:db8::1"])
      : Promise.reject(new Error(`ENOTFOUND ${name}`)),
  services: (name) => (name === "_coterie._udp.example" ? Promise.resolve([target("db.example")]) : Promise.resolve([]))
}

describe("resolveSeed", () => {
  const cases: ReadonlyArray<readonly [string, ReadonlyArray<string>]> = [
    ["10.1.2.3:7946", ["10.1.2.3:7946"]],
    ["[2001:db8::7]:7946", ["[2001:db8::7]:7946"]],
    ["db.example:7946", ["10.0.0.1:7946", "[2001:db8::1]:7946"]],
    ["srv:_coterie._udp.example", ["10.0.0.1:7001", "[2001:db8::1]:7001"]]
  ]
  for (const [seed, expected] of cases) {
    it.effect(`finds ${seed}`, () =>
      Effect.map(resolveSeed(seed, names), (found) => assert.deepStrictEqual(found, expected))
    )
  }

  const bad: ReadonlyArray<readonly [string, RegExp]> = [
    ["db.example", /address:port, name:port, or srv:/],
    ["db.example:70000", /address:port/],
    ["http://10.0.0.1:80/", /address:port/],
    ["other.example:1", /ENOTFOUND other\.example/],
    ["srv:_nothing._udp.example", /no address/]
  ]
  for (const [seed, expected] of bad) {
    it.effect(`says what is wrong with ${seed}`, () =>
      Effect.map(Effect.flip(resolveSeed(seed, names)), ({ message }) => assert.match(message, expected))
    )
  }
})

/**
 * A record with these targets; the hosts have the addresses given, none when there are none, and never an answer when
 * undefined.
 */
const resolve = (
  targets: ReadonlyArray<ServiceTarget>,
  hosts: Readonly<Record<string, ReadonlyArray<string> | undefined>>
) =>
  resolveSeed("srv:_coterie._udp.example", {
    services: () => Promise.resolve(targets),
    hosts: (name) => {
      const found = hosts[name]
      if (found === undefined) return new Promise(() => undefined)
      return found.length === 0 ? Promise.reject(new Error(`ENOTFOUND ${name}`)) : Promise.resolve(found)
    }
  })

describe("a service record", () => {
  it.effect("gives the targets that resolve when others do not", () =>
    Effect.gen(function* () {
      const targets = [target("gone", 0), target("b", 1), target("also-gone", 2), target("d", 3)]
      const found = yield* resolve(targets, { gone: [], b: ["10.0.0.2"], "also-gone": [], d: ["10.0.0.4"] })
      assert.deepStrictEqual(found, ["10.0.0.2:7001", "10.0.0.4:7001"])
    })
  )

  it.effect("waits a moment, not for ever, for a target whose name server says nothing", () =>
    Effect.gen(function* () {
      const found = yield* resolve([target("silent", 0), target("b", 1)], { b: ["10.0.0.2"] }).pipe(
        Effect.raceFirst(Effect.forever(TestClock.adjust("1 second")))
      )
      assert.deepStrictEqual(found, ["10.0.0.2:7001"])
    })
  )

  it.effect("names every target when none resolves", () =>
    Effect.gen(function* () {
      const { message } = yield* Effect.flip(resolve([target("a"), target("b")], { a: [], b: [] }))
      assert.match(message, /^seed srv:_coterie\._udp\.example: .*ENOTFOUND [ab]; .*ENOTFOUND [ab]$/)
    })
  )

  it.effect("gives an address of each host before the second of any, since only a few are tried", () =>
    Effect.gen(function* () {
      const found = yield* resolve([target("a", 0), target("b", 1)], {
        a: ["10.0.0.1", "10.0.1.1"],
        b: ["10.0.0.2"]
      })
      assert.deepStrictEqual(found, ["10.0.0.1:7001", "10.0.0.2:7001", "10.0.1.1:7001"])
    })
  )

  it.effect("draws the first target by weight among those of the lowest priority", () =>
    Effect.gen(function* () {
      const hosts = { a: ["10.0.0.1"], b: ["10.0.0.2"], c: ["10.0.0.3"] }
      const draws = yield* Effect.replicateEffect(
        resolve([target("c", 1, 100), target("a", 0, 1), target("b", 0, 3)], hosts),
        400
      )
      const first = (address: string) => draws.filter(([one]) => one === address).length
      assert.strictEqual(first("10.0.0.3:7001"), 0)
      assert.isAtLeast(first("10.0.0.1:7001"), 60)
      assert.isAtLeast(first("10.0.0.2:7001"), 240)
    }).pipe(Random.withSeed("targets"))
  )
})

describe("addresses", () => {
  it("are so short that the largest request fits the smallest packet", () => {
    const address = `[${"f".repeat(4)}${":ffff".repeat(7)}%${"x".repeat(16)}]:65535`
    assert.isDefined(parseIpAddress(address))
    assert.isUndefined(parseIpAddress(`${address}0`))
    assert.isAtMost(address.length, 64)
    const id = "x".repeat(128)
    const { packets } = sealing()
    const bytes = packetSizes(packets.overheadBytes(id)).message({
      _tag: "PingReq",
      seq: 2 ** 32 - 1,
      target: { id, generation: Number.MAX_SAFE_INTEGER, instanceHash: 2 ** 32 - 1 },
      address: "x".repeat(64),
      incarnation: 2 ** 32 - 1,
      budgetMillis: 2 ** 32 - 1
    })
    assert.isAtMost(bytes, 512)
  })

  const wrong = ["10.0.0.1", "10.0.0.1:0", "10.0.0.1:65536", "name:1", "[10.0.0.1", "::1:80", "10.0.0.1:80 "]
  for (const text of wrong) {
    it(`are not ${text}`, () => assert.isUndefined(parseIpAddress(text)))
  }
})
