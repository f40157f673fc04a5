import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Layer, Logger, Schema, SchemaGetter, Struct } from "effect"

import { Election, LeaderDocument, LeaderNote } from "../../src/index.ts"
import { TestCluster } from "../../src/testing/index.ts"

class Names extends Context.Service<Names, LeaderDocument<ReadonlyArray<string>>>()(
  "@coterie/election/test/note/LeaderDocument.long.test/Names"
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
    yield* untilHas(cluster, "c", ["first"])
    assert.deepStrictEqual(yield* cluster.run("c", add("second")), ["first", "second"])
    yield* Effect.forEach(["b", "c"], cluster.crash)
    yield* Effect.forEach(["b", "c"], cluster.start)
    yield* untilHas(cluster, "c", ["first", "second"])
  })

  test("never reads as its initial value after a restart of one node or of all", function* () {
    const cluster = yield* TestCluster.make({ layer })
    yield* cluster.run("a", add("eve"))
    yield* cluster.restart("c")
    assert.deepStrictEqual(yield* cluster.run("c", current), ["eve"])
    yield* Effect.forEach(["a", "b", "c"], cluster.stop)
    yield* cluster.start("c")
    const alone = yield* cluster.run("c", Effect.timeoutOption(current, "1 minute"))
    assert.strictEqual(alone._tag, "None")
    yield* Effect.forEach(["a", "b"], cluster.start)
    for (const node of ["a", "b", "c"]) assert.deepStrictEqual(yield* cluster.run(node, current), ["eve"])
  })

  test("reads as its initial value once a leader has confirmed it, and then needs no leader", function* () {
    const cluster = yield* TestCluster.make({ layer })
    assert.deepStrictEqual(yield* cluster.run("c", current), [])
    yield* Effect.forEach(["a", "b"], cluster.crash)
    yield* cluster.advance("1 minute")
    assert.deepStrictEqual(yield* cluster.run("c", current), [])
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
    assert.include(String(yield* second.run("a", Effect.exit(current))), "holds another document")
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

const schemaWith = (more) => {
  const sized = Schema.Struct({ size: Schema.Int, ...more })
  const mode = (kind) => Schema.Struct({ kind: Schema.Literal(kind), ...sized.fields })
  return Schema.Struct({
    ...sized.fields,
    note: Schema.optional(Schema.String),
    byName: Schema.optional(Schema.Record(Schema.String, sized)),
    list: Schema.optional(Schema.Array(sized)),
    mode: Schema.optional(Schema.Union([mode("fast"), mode("safe")]))
  })
}
const entry = (size) => ({ size, added: size })

describe("a LeaderDocument whose schema changes", () => {
  class Settings extends Context.Service<Settings, LeaderDocument<object>>()(
    "@coterie/election/test/note/LeaderDocument.long.test/Settings"
  ) {}
  const added = Schema.optionalKey(Schema.Json)
  const Old = schemaWith({})
  const New = schemaWith({ added })
  const start = (schemaOf) =>
    TestCluster.make({
      nodes,
      layer: (self) =>
        Layer.effect(Settings, LeaderDocument.make({ name: "settings", schema: schemaOf(self), initial: { size: 0 } }))
    })
  const update = (change) => Settings.use((settings) => settings.update(change))

  test("keeps a new field through an old leader, an old node's update and a restart", function* () {
    let isDeployed = false
    const cluster = yield* start((self) => (isDeployed || self === "d" ? New : Old))
    yield* cluster.run(
      "d",
      update(() => entry(1))
    )
    assert.deepStrictEqual(
      yield* cluster.run(
        "b",
        update(() => ({ size: 2 }))
      ),
      { size: 2 }
    )
    isDeployed = true
    yield* Effect.forEach(nodes, cluster.restart)
    yield* cluster.advance("10 seconds")
    for (const node of nodes) {
      assert.deepStrictEqual(
        yield* cluster.run(
          node,
          Settings.use((settings) => settings.current)
        ),
        { size: 2, added: 1 }
      )
    }
  })

  test("keeps nested fields, and refuses an update that would remove or replace them", function* () {
    const cluster = yield* start((self) => (self === "d" ? New : Old))
    const byName = { kept: entry(1), removed: entry(2) }
    const first = { size: 0, note: "x", byName, list: [1, 2, 3].map(entry), mode: { kind: "fast", ...entry(1) } }
    yield* cluster.run(
      "d",
      update(() => first)
    )
    const afterOld = (change) =>
      Effect.andThen(
        cluster.run("b", update(change)),
        cluster.run(
          "d",
          update((same) => same)
        )
      )
    assert.deepStrictEqual(
      yield* afterOld(({ list }) => ({
        size: 0,
        byName: { kept: { size: 9 }, removed: { size: 2 } },
        list: [list[2], { size: 9 }, list[1], list[0]],
        mode: { kind: "fast", size: 9 }
      })),
      {
        size: 0,
        byName: { kept: { size: 9, added: 1 }, removed: entry(2) },
        list: [entry(3), { size: 9 }, entry(2), entry(1)],
        mode: { kind: "fast", size: 9, added: 1 }
      }
    )
    const refused = yield* Effect.flip(afterOld((value) => ({ ...value, mode: { kind: "safe", size: 9 } })))
    assert.strictEqual(refused._tag, "DocumentInvalid")
  })

  test("lets a schema that declares a dropped field remove it", function* () {
    const cluster = yield* start((self) => (self === "d" ? New : Old))
    yield* cluster.run(
      "d",
      update(() => entry(1))
    )
    yield* cluster.run("d", update(Struct.omit(["added"])))
    yield* cluster.run(
      "b",
      update(() => ({ size: 2 }))
    )
    assert.deepStrictEqual(
      yield* cluster.run(
        "d",
        update((same) => same)
      ),
      { size: 2 }
    )
  })

  test("gives up an update that keeps losing, after 20 s", function* () {
    const slowly = SchemaGetter.transformEffect((value) => Effect.delay(Effect.succeed(value), 200))
    const Slow = Old.pipe(Schema.decode({ decode: SchemaGetter.passthrough(), encode: slowly }))
    const cluster = yield* start((self) => (self === "d" ? Slow : Old))
    const busy = update(({ size }) => ({ size: size + 1 })).pipe(Effect.delay(100), Effect.forever)
    yield* cluster.run(yield* cluster.leader, Effect.forkScoped(busy))
    const before = yield* Clock.currentTimeMillis
    const error = yield* cluster.run("d", Effect.flip(update((same) => same)))
    assert.include(String(error), "NoLeader: other changes of the document settings kept coming first")
    assert.closeTo((yield* Clock.currentTimeMillis) - before, 20_000, 50)
  })
})
