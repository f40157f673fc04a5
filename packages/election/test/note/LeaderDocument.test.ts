import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema } from "effect"

import { Election, LeaderDocument, LeaderNote } from "../../src/index.ts"
import { TestCluster } from "../../src/testing/index.ts"

class Names extends Context.Service<Names, LeaderDocument<ReadonlyArray<string>>>()(
  "@coterie/election/test/note/LeaderDocument.test/Names"
) {}

const nodes = ["a", "b", "c", "d"]
const options = { name: "names", schema: Schema.Array(Schema.NonEmptyString), initial: [] }
const layer = () => Layer.effect(Names, LeaderDocument.make(options))
const add = (name) => Names.use(({ update }) => update((names) => [...names, name]))
const current = Names.use((names) => names.current)
const untilHas = (cluster, node, names) =>
  cluster.until(Effect.map(cluster.run(node, current), (found) => String(found) === String(names)))

const test = (name, body) =>
  it.effect(name, () =>
    Effect.gen(body).pipe(Effect.scoped, Effect.provide([LeaderNote.layerMemory, Logger.layer([])]))
  )

describe("LeaderDocument", () => {
  test("loses none of the changes that all nodes make at once, and spreads the result", function* () {
    const cluster = yield* TestCluster.make({ nodes, layer })
    yield* Effect.forEach(nodes, (node) => cluster.run(node, add(node)), { concurrency: "unbounded" })
    const names = yield* cluster.run("d", add("last"))
    assert.sameMembers(names, [...nodes, "last"])
    assert.deepStrictEqual(yield* cluster.run("d", current), names)
    for (const node of nodes) yield* untilHas(cluster, node, names)
  })

  test("keeps a change whose leader crashes before it has spread, also through a restart of all nodes", function* () {
    const cluster = yield* TestCluster.make({ layer })
    const leader = yield* cluster.leader
    yield* cluster.run(leader, add("first"))
    yield* cluster.crash(leader)
    assert.deepStrictEqual(yield* cluster.run("c", current), [])
    assert.deepStrictEqual(yield* cluster.run("c", add("second")), ["first", "second"])
    yield* Effect.forEach(["b", "c"], cluster.crash)
    yield* Effect.forEach(["b", "c"], cluster.start)
    yield* untilHas(cluster, "c", ["first", "second"])
  })

  test("refuses a change on a leader that was cut off", function* () {
    const cluster = yield* TestCluster.make({ layer })
    const leader = yield* cluster.leader
    yield* cluster.partition([leader])
    yield* cluster.until(Effect.map(cluster.leader, (next) => next !== leader))
    assert.propertyVal(yield* cluster.run(leader, Effect.flip(add("stale"))), "_tag", "NoLeader")
    assert.deepStrictEqual(yield* cluster.run("c", add("new")), ["new"])
  })

  test("continues from the copies if the note was lost", function* () {
    const cluster = yield* TestCluster.make({ layer: () => Layer.provide(layer(), LeaderNote.layerMemory) })
    yield* cluster.run("c", add("first"))
    yield* untilHas(cluster, "b", ["first"])
    yield* cluster.stop(yield* cluster.leader)
    yield* cluster.run("b", add("second"))
    yield* untilHas(cluster, "c", ["first", "second"])
  })

  test("stores no value that is invalid or too large", function* () {
    const cluster = yield* TestCluster.make({ layer })
    assert.propertyVal(yield* cluster.run("b", Effect.flip(add(""))), "_tag", "DocumentInvalid")
    assert.propertyVal(yield* cluster.run("b", Effect.flip(add("x".repeat(32_000)))), "_tag", "DocumentTooLarge")
    assert.lengthOf(yield* cluster.run("b", add("x".repeat(31_990))), 1)
  })

  test("does not overwrite a note that holds another document", function* () {
    const cluster = yield* TestCluster.make({ layer, nodes: ["a"] })
    yield* cluster.run("a", add("first"))
    const other = Layer.effect(Names, LeaderDocument.make({ ...options, name: "other" }))
    const second = yield* TestCluster.make({ layer: () => other, nodes: ["a"] })
    assert.include((yield* second.run("a", Effect.flip(add("x")))).message, "holds another document")
  })

  test("refuses an election without fencing tokens", function* () {
    const unfenced = Layer.effect(
      Election,
      Election.useSync((election) => ({ ...election, termsFence: false }))
    )
    const made = yield* Effect.exit(TestCluster.make({ layer: () => Layer.provide(layer(), unfenced) }))
    assert.include(String(made), "needs an election with fencing tokens")
  })
})
