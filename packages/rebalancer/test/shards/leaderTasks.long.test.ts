/** Where a leader's task runs when only some processes have it. */
// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off
import { Election, leaderTask } from "@coterie/election"
import { TestCluster } from "@coterie/election/testing"
import { Membership } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"

import { ShardKind } from "../../src/index.ts"

const Lots = ShardKind.make({ name: "lots", shards: 2 })
const run = () => Lots.answer(() => Effect.succeed("sold"))

/** Every node has the kind, and so could coordinate. Only the workers have its `run` and the task. */
const start = Effect.fnUntraced(function* (workers, options) {
  const running = new Set()
  const warnings = []
  const task = (self) =>
    Effect.acquireRelease(
      Effect.sync(() => running.add(self)),
      () => Effect.sync(() => running.delete(self))
    )
  const logger = Logger.make(({ logLevel, message }) => logLevel === "Warn" && warnings.push(String(message)))
  const cluster = yield* TestCluster.make({
    ...options,
    layer: (self) => (workers.includes(self) ? Layer.merge(Lots.layer({ run }), leaderTask(task(self))) : Lots.layer())
  }).pipe(Effect.provide(Logger.layer([logger])))
  return {
    cluster,
    warnings,
    untilTaskAt: (node) => cluster.until(Effect.sync(() => running.has(node))),
    term: (node) =>
      cluster.run(
        node,
        Election.use(({ leadership }) => Effect.map(leadership, ({ term }) => term))
      )
  }
})

describe.each(["swim", "heartbeats"])("with %s", (membership) => {
  it.effect("a process that only calls leaves the lead to the one with a task, and leads while that is gone", () =>
    Effect.gen(function* () {
      const { cluster, term, untilTaskAt } = yield* start(["c"], { membership })
      yield* untilTaskAt("c")
      assert.strictEqual(yield* cluster.run("a", Lots.call("vase", null, { timeout: "30 seconds" })), "sold")
      const before = yield* term("c")
      yield* cluster.advance("90 seconds")
      assert.strictEqual(yield* term("c"), before)

      yield* cluster.stop("c")
      assert.notStrictEqual(yield* cluster.leader, "c")
      yield* cluster.start("c")
      yield* untilTaskAt("c")
    })
  )
})

it.effect("the program's own labels do not end that preference", () =>
  Effect.gen(function* () {
    const { cluster, untilTaskAt } = yield* start(["c"], {})
    yield* untilTaskAt("c")
    yield* cluster.run(
      "c",
      Membership.use((own) => own.setMetadata({ zone: "east" }))
    )
    yield* cluster.advance("30 seconds")
    yield* untilTaskAt("c")
    const members = yield* cluster.run(
      "a",
      Membership.use((own) => own.members)
    )
    assert.deepStrictEqual(members[2].metadata, { zone: "east", "coterie/leader-work": "true" })
  })
)

it.effect("a worker that stands aside is not handed the lead", () =>
  Effect.gen(function* () {
    const { cluster, untilTaskAt } = yield* start(["b", "c"], {})
    yield* untilTaskAt("b")
    yield* cluster.run(
      "b",
      Election.use((own) => own.standAside(true))
    )
    yield* untilTaskAt("c")
  })
)

it.effect("handovers to a worker that cannot lead become rare, and are logged", () =>
  Effect.gen(function* () {
    const { cluster, warnings } = yield* start(["d"], { nodes: ["a", "d"], voters: ["a"] })
    yield* cluster.advance("200 seconds")
    assert.lengthOf(
      warnings.filter((line) => line.includes("running nowhere")),
      2
    )
    assert.strictEqual(yield* cluster.leader, "a")
  })
)

it.effect("the pause between such handovers has a cap, and a new worker does not wait for it", () =>
  Effect.gen(function* () {
    const workers = ["d"]
    const { cluster, untilTaskAt, warnings } = yield* start(workers, {
      nodes: ["a", "b", "c", "d"],
      timeout: "20 seconds"
    })
    yield* cluster.advance("16 minutes")
    assert.lengthOf(
      warnings.filter((line) => line.includes("running nowhere")),
      5
    )
    workers.push("c")
    yield* cluster.restart("c")
    yield* untilTaskAt("c")
  })
)

it.effect("the only worker gets the lead back soon after a restart, although it may not bid at first", () =>
  Effect.gen(function* () {
    const { cluster, untilTaskAt } = yield* start(["c"], { timeout: "20 seconds" })
    yield* untilTaskAt("c")
    yield* cluster.stop("c")
    yield* cluster.advance("10 seconds")
    yield* cluster.start("c")
    yield* untilTaskAt("c")
  })
)
