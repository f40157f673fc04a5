import { assert, describe, it } from "vitest"

import { type Change, findingsAfter } from "../afterChange.ts"

/**
 * Slots 0-99 have left `a`: in these servers' lists, or in all. Each primary has keys, of which `hidden` are in no slot
 * of its own.
 */
const unownedOn = (version: string, hidden: Record<string, number>, ...lists: ReadonlyArray<string>) =>
  findingsAfter((cluster) => {
    for (const { id } of cluster.survey.servers) cluster.says(id, {}, { version, keys: 100 })
    for (const [id, keys] of Object.entries(hidden)) cluster.server(id).answer.hiddenKeys = keys
    cluster.line("a", { slots: [{ first: 100, last: 5460 }] }, ...lists)
  })
    .split("\n")
    .find((line) => line.includes("valkey.unownedSlots"))

describe("the remedy for slots without an owner", () => {
  it.each(["Valkey 9.1.0", "Redis 8.2.1"])("is the engine's tool on %s, where it finds their keys", (version) => {
    assert.match(unownedOn(version, { a: 3, b: 0, c: 0 }), /-cli --cluster fix a:6379$/)
  })

  describe.each(["Redis 8.4.0", "Redis 8.10.0"])("on %s, which hides their keys from the tool", (version) => {
    it("is still the tool if no primary has such keys", () => {
      assert.match(unownedOn(version, { a: 0, b: 0, c: 0 }), /redis-cli --cluster fix a:6379$/)
    })

    it("gives them to the only primary that has such keys", () => {
      assert.match(unownedOn(version, { a: 0, b: 3, c: 0 }), /-h b -p 6379 CLUSTER ADDSLOTSRANGE 0 99$/)
    })

    it("overrules the owner that this primary still has in its own map", () => {
      const findings = findingsAfter((cluster) => {
        for (const { id } of cluster.survey.servers) cluster.says(id, {}, { version, keys: id === "b" ? 100 : 0 })
        cluster.line("a", { slots: [{ first: 100, last: 5460 }] }, "a")
        cluster.line(
          "b",
          {
            slots: [
              { first: 0, last: 99 },
              { first: 5461, last: 10_922 }
            ]
          },
          "a"
        )
      })
      assert.include(findings, "for slot in $(seq 0 99); do redis-cli -h b -p 6379 CLUSTER SETSLOT $slot NODE b; done")
    })

    it.each([
      ["the keys were not counted", {}, []],
      ["two primaries have such keys", { a: 3, b: 3, c: 0 }, []],
      ["the others send clients to a primary that lacks the keys", { a: 0, b: 3, c: 0 }, ["a"]]
    ])("is no command if %s", (_, hidden, lists) => {
      const line = unownedOn(version, hidden, ...lists)
      assert.include(line, "don't run --cluster fix")
      assert.notInclude(line, "redis-cli")
    })
  })
})

it.each(["Valkey 9.1.0", "Redis 8.8.0"])(
  "on %s, slots without an owner get no command while an unreachable primary may have their keys",
  (version) => {
    const line = findingsAfter((cluster) => {
      for (const { id } of cluster.survey.servers) cluster.says(id, {}, { version, keys: 0 })
      cluster.line("a", { slots: [{ first: 100, last: 5460 }] })
      Object.assign(cluster.server("a"), { answer: undefined, failure: { cause: "timedOut", detail: "" } })
    })
      .split("\n")
      .find((finding) => finding.includes("valkey.unownedSlots"))
    assert.include(line, "first bring back a:6379, which may have their keys")
    assert.notInclude(line, "-cli")
  }
)

/** The finding with this code, while `b` has an open slot. */
const lineAbout = (code: string, change: Change) =>
  findingsAfter((cluster, isLater) => {
    cluster.line("b", { openSlots: [7365] }, "b")
    change(cluster, isLater)
  })
    .split("\n")
    .find((line) => line.includes(code))

describe("while a slot is half moved, whose keys --cluster fix may delete", () => {
  it("slots without an owner get no command", () => {
    const line = lineAbout("valkey.unownedSlots", (c) => c.line("a", { slots: [{ first: 100, last: 5460 }] }))
    assert.include(line, "first finish moving the open slots")
    assert.notInclude(line, "--cluster fix")
  })

  it("the slots of a lost shard are assigned only after that move", () => {
    const line = lineAbout("member.silent", (c) => {
      c.forgets("a2")
      c.dies("a")
    })
    assert.match(line, /first finish moving the open slots, .*--cluster fix/)
  })
})
