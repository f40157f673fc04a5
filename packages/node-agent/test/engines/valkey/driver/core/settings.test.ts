import { assert, describe, it } from "vitest"

import {
  countsSlots,
  findRisk,
  migrationOf,
  readSettings,
  readVersion,
  type ServerVersion
} from "../../../../../src/engines/valkey/driver/core/settings.ts"
import { redis7, valkey9 } from "../recorded.ts"

describe("readVersion", () => {
  it("tells Valkey, which also gives a Redis version, from Redis", () => {
    assert.deepStrictEqual(readVersion(valkey9.first.info), { name: "Valkey", version: "9.1.2" })
    assert.deepStrictEqual(readVersion(redis7.info), { name: "Redis", version: "7.0.15" })
  })
})

describe("what a version can do", () => {
  it.each<[ServerVersion["name"], string, string, boolean]>([
    ["Valkey", "9.1.2", "source", true],
    ["Valkey", "10.0.0", "source", true],
    ["Valkey", "8.1.4", "keys", true],
    ["Valkey", "7.2.11", "keys", false],
    ["Redis", "8.4.0", "target", true],
    ["Redis", "8.2.3", "keys", true],
    ["Redis", "7.0.15", "keys", false]
  ])("%s %s migrates by its %s and counts by slot: %s", (name, version, migration, counts) => {
    assert.deepStrictEqual([migrationOf({ name, version }), countsSlots({ name, version })], [migration, counts])
  })
})

const redis = (millis: string) =>
  readSettings(["cluster-node-timeout", millis, "cluster-slot-migration-write-pause-timeout", "10000"])

describe("findRisk", () => {
  const settings = readSettings(valkey9.settings)

  it("finds none in a server whose outage is noticed before it serves again", () => {
    assert.deepStrictEqual(settings, { nodeTimeout: 2000, manualFailoverTimeout: 5000 })
    assert.isUndefined(findRisk(settings))
    assert.isUndefined(findRisk({ ...settings, nodeTimeout: 9999 }))
  })

  it("names both settings of a server that can lose writes, as Valkey does by default", () => {
    assert.strictEqual(
      findRisk({ ...settings, nodeTimeout: 15_000 }),
      "a network failure during a move could lose writes: cluster-node-timeout (15000 ms) must be less than twice " +
        "cluster-manual-failover-timeout (5000 ms); lower cluster-node-timeout on every server"
    )
    assert.isDefined(findRisk({ ...settings, nodeTimeout: 10_000 }))
  })

  it("names Redis's own timeout, with which its defaults lose writes too", () => {
    assert.include(
      findRisk(redis("15000")),
      "two thirds of cluster-slot-migration-write-pause-timeout (10000 ms); lower cluster-node-timeout on every server"
    )
    assert.isDefined(findRisk(redis("7000")))
    assert.isUndefined(findRisk(redis("5000")))
  })

  it("trusts no server that does not tell", () => {
    assert.include(findRisk(readSettings(redis7.settings)), "CONFIG GET")
  })
})
