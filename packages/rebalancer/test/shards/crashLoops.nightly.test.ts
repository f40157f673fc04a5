/** Processes that crash again and again, on the test clock. */
// @effect-diagnostics missingEffectContext:off
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { ShardKind } from "../../src/index.ts"
import { startOnMachines as start } from "../support/shardsOnMachines.ts"

it.effect.each([1, 2, 3])("a key that kills its owners leaves one of three processes up (%i)", (seed) =>
  Effect.gen(function* () {
    const { cluster, kill, lines, running, settle } = yield* start({ seed })
    yield* settle
    const down = new Map()
    for (let step = 0; step < 900; step++) {
      const owner = running.get(seed)
      if (owner !== undefined) {
        yield* kill(owner)
        down.set(owner, step + 20)
      }
      assert.isBelow(down.size, 3)
      for (const [node, upAt] of down) if (upAt === step && down.delete(node)) yield* cluster.start(node)
      yield* cluster.advance("100 millis")
    }
    assert.match(lines.join(), /losing their owners|owners of a shard die/)
  })
)

describe("a process that keeps crashing for its own reasons", () => {
  it.effect.each([
    ["kill", 3],
    ["crash", 3],
    ["crash", 15]
  ])("gets no shard held back (%s after %i s)", ([how, seconds]) =>
    Effect.gen(function* () {
      const layout = { nodes: ["front", "a", "b", "c"], voters: ["front"], machines: { c: "other" } }
      const { cluster, lines, settle, ...ends } = yield* start(layout)
      yield* settle
      for (let round = 0; round < 14; round++) {
        yield* Effect.andThen(ends[how]("c"), cluster.advance("2 seconds"))
        yield* Effect.andThen(cluster.start("c"), cluster.advance(seconds * 1000 + (how === "crash" ? 7000 : 0)))
      }
      assert.notMatch(lines.join(), /losing their owners|owners of a shard die/)
    })
  )
})

it.effect.each([
  ["kill", 20, {}],
  ["crash", 45, { machines: { a: "1", b: "2", c: "3" } }],
  ["kill", 20, { nodes: ["a", "b"], voters: ["a", "b"] }]
])(
  "a key that needs a while to end its owner is held back (%s after %i s with %j)",
  ([how, seconds, layout]) =>
    Effect.gen(function* () {
      const { cluster, lines, running, ...ends } = yield* start({ ...layout, timeout: "6 minutes" })
      let crashes = 0
      while (!lines.some((line) => line.includes("owners of a shard die"))) {
        yield* cluster.until(Effect.sync(() => running.has(5) || lines.some((line) => line.includes("owners of a"))))
        const owner = running.get(5)
        yield* cluster.advance(seconds * 1000)
        if (owner === undefined || running.get(5) !== owner) continue
        assert.isAtMost(++crashes, 11)
        yield* Effect.all([ends[how](owner), cluster.advance("2 seconds"), cluster.start(owner)])
      }
      assert.strictEqual(JSON.parse(lines.find((line) => line.includes("owners of a shard die")))[1].shard, 5)
    }),
  120_000
)

it.effect.each([{ nodes: ["front", "a", "b", "c"], voters: ["front"] }, {}])(
  "processes that are killed in turn get no shard held back (%j)",
  (layout) =>
    Effect.gen(function* () {
      const kind = ShardKind.make({ name: "rooms", shards: 128 })
      const { cluster, kill, lines, settle } = yield* start({ ...layout, kind })
      yield* settle
      for (const node of "abcabcabc")
        yield* Effect.all([kill(node), cluster.advance(2000), cluster.start(node), cluster.advance(20_000)])
      assert.notMatch(lines.join(), /losing their owners|owners of a shard die/)
    }),
  120_000
)

it.effect("a network that keeps failing gets no shard held back", () =>
  Effect.gen(function* () {
    const { cluster, lines, untilAllRun } = yield* start({ membership: "heartbeats" })
    for (let outage = 0; outage < 9; outage++) {
      assert.isBelow(yield* untilAllRun, 20)
      yield* Effect.all([cluster.advance("5 seconds"), cluster.partition(["a"]), cluster.partition(["b"])])
      yield* Effect.andThen(cluster.advance("10 seconds"), cluster.heal)
    }
    assert.notMatch(lines.join(), /losing their owners|owners of a shard die/)
  })
)
