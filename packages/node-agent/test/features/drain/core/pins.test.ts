import { Decision } from "@coterie/rebalancer"
import { assert, it } from "@effect/vitest"
import { Schema } from "effect"

import { groupOfPin, pinnedLeaders, pinnedReplica, pinOf } from "../../../../src/features/drain/core/pins.ts"

const long = (middle: string) => `${"a".repeat(40)}${middle}${"z".repeat(40)}`

it("a name of up to 57 characters is its own label, as in stored pins", () => {
  assert.deepStrictEqual(pinOf("x".repeat(57)), { space: `leader:${"x".repeat(57)}`, shard: 0 })
})

it("the pin of a longer name is a valid decision", () => {
  for (const group of ["x".repeat(58), "x".repeat(512), `x${"🐘".repeat(100)}`]) {
    assert.isTrue(Schema.is(Decision)({ _tag: "pin", ...pinOf(group), node: "r1" }), group)
    assert.isTrue(pinOf(group).space.isWellFormed())
  }
})

it("the stored form of a long name never changes", () => {
  assert.strictEqual(pinOf(long("1")).space, "leader:aaaaaaaaaaaaaaaaaaaa~4a39fe16902cc816~zzzzzzzzzzzzzzzzzzz")
})

it("long names that differ only in the middle have pins of their own", () => {
  const pins = [{ ...pinOf(long("1")), node: "r1" }]
  assert.deepStrictEqual([pinnedReplica(pins, long("1")), pinnedReplica(pins, long("2"))], ["r1", undefined])
  assert.deepStrictEqual([...pinnedLeaders(pins, [long("1"), long("2")])], [[long("1"), "r1"]])
})

it("the shortened name, as it is listed, names the same pin", () => {
  assert.deepStrictEqual(pinOf(groupOfPin(pinOf(long("1"))) ?? ""), pinOf(long("1")))
})
