import { assert, describe, it } from "vitest"

import type { PrimaryView } from "../../../../../src/engines/valkey/driver/core/clusterView.ts"
import { handCommands } from "../../../../../src/engines/valkey/driver/core/handCommands.ts"
import type { ServerVersion } from "../../../../../src/engines/valkey/driver/core/settings.ts"
import { readUsage } from "../../../../../src/engines/valkey/driver/core/usage.ts"

const primary = (shard: string, address: string, version: ServerVersion): PrimaryView => ({
  address,
  id: `${shard}-id`,
  shard,
  version,
  shards: [],
  isOk: true,
  openSlots: [],
  migrations: [],
  usage: readUsage("")
})

describe("handCommands", () => {
  const moves = [3, 1, 2, 9].map((slot) => ({ slot, from: "a", to: "b" }))
  it.each<[ServerVersion["name"], string, string]>([
    [
      "Valkey",
      "9.1.2",
      "valkey-cli -e -h 10.0.0.1 -p 7001 CLUSTER MIGRATESLOTS SLOTSRANGE 1 3 9 9 NODE b-id || exit 1; while "
    ],
    ["Redis", "8.4.0", "id=$(redis-cli -e -h ::1 -p 7002 CLUSTER MIGRATION IMPORT 1 3 9 9) || exit 1; while "],
    ["Redis", "7.0.15", "move_slots 10.0.0.1 7001 a-id ::1 7002 b-id 1 3 9 9 || exit 1"]
  ])("are one line for each pair of shards on %s %s", (name, version, line) => {
    const servers = [primary("a", "10.0.0.1:7001", { name, version }), primary("b", "[::1]:7002", { name, version })]
    assert.deepStrictEqual(
      handCommands(servers, moves)
        .filter((each) => !each.startsWith("#"))
        .map((each) => each.slice(0, line.length)),
      [line]
    )
  })

  const version = { name: "Redis", version: "8.8.0" } as const

  it("begin with the warning about lost writes, as a comment of one line", () => {
    const servers = [primary("a", "a:1", version), primary("b", "b:1", version)]
    assert.strictEqual(
      handCommands(servers, moves, { risk: "a:1: writes\ncan be lost" })[0],
      "# WARNING: a:1: writes can be lost"
    )
    assert.deepStrictEqual(handCommands(servers, [], { risk: "writes can be lost" }), [])
  })

  it("end the script where a primary of the plan did not answer", () => {
    assert.match(handCommands([primary("a", "a:1", version)], moves).join(), /did not answer.*exit 1$/)
  })

  it("quote a host that a shell would read as a command", () => {
    const [line] = handCommands([primary("a", "a:1", version), primary("b", "b;it's:1", version)], moves)
    assert.include(line, String.raw`-h 'b;it'\''s' -p 1`)
  })
})
