import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, HashMap, HashSet, Layer, Logger, Schema, SchemaTransformation } from "effect"
import * as fc from "fast-check"

import { LeaderDocument, LeaderNote } from "../../src/index.ts"
import { TestCluster } from "../../src/testing/index.ts"

class Settings extends Context.Service<Settings, LeaderDocument<object>>()(
  "@coterie/election/test/note/keepUnknownFields.long.test/Settings"
) {}

/** Starts a node, runs one update, and returns what the node then reads. */
const update = (schemaWith, more, change) => {
  const schema = Schema.Struct({ value: Schema.optionalKey(schemaWith(more)), ...more })
  const layer = () => Layer.effect(Settings, LeaderDocument.make({ name: "settings", schema, initial: {} }))
  const work = Settings.use((settings) => Effect.andThen(settings.update(change), settings.current))
  return Effect.scoped(Effect.flatMap(TestCluster.make({ nodes: ["a"], layer }), (cluster) => cluster.run("a", work)))
}

/** A new node stores `first`, and then an old node runs `change`. Returns what each of them reads afterwards. */
const deploy = (schemaWith, first, change) =>
  Effect.gen(function* () {
    const more = { added: Schema.optionalKey(Schema.String) }
    yield* update(schemaWith, more, () => ({ value: first, added: "top" }))
    const updated = yield* Effect.result(update(schemaWith, {}, ({ value }) => ({ value: change(value) })))
    return {
      onOld: updated.success,
      refusal: updated.failure?.message,
      onNew: yield* update(schemaWith, more, (same) => same)
    }
  }).pipe(Effect.provide([LeaderNote.layerMemory, Logger.layer([])]))

const decoding = (decode) => (schema) =>
  schema.pipe(
    Schema.decodeTo(Schema.toType(schema), SchemaTransformation.transform({ decode, encode: (same) => same }))
  )
const byId = (items) => items.toSorted((one, other) => one.id.localeCompare(other.id))
const keyed = (key) => (items) => Object.fromEntries(items.map((item) => [key(item.id), item]))
const Lower = Schema.String.pipe(Schema.decode(SchemaTransformation.toLowerCase()))
const prefixed = (prefix, value) => Schema.Record(Schema.TemplateLiteral([prefix, Schema.String]), value)

/** Each has a schema for a schema of items, a way to make a value from items, and a way to list a value's items. */
const collections = {
  array: [Schema.Array, Array.from, Array.from],
  sorted: [(item) => decoding(byId)(Schema.Array(item)), Array.from, Array.from],
  reversed: [(item) => decoding((items) => items.toReversed())(Schema.Array(item)), Array.from, Array.from],
  set: [Schema.ReadonlySet, (items) => new Set(items), Array.from],
  hashSet: [Schema.HashSet, HashSet.fromIterable, Array.from],
  hashMap: [
    (item) => Schema.HashMap(Schema.String, item),
    (items) => HashMap.fromIterable(items.map((item) => [item.id, item])),
    HashMap.toValues
  ],
  record: [(item) => Schema.Record(Schema.String, item), keyed(String), Object.values],
  lowerCaseKeys: [(item) => Schema.Record(Lower, item), keyed((id) => id.toUpperCase()), Object.values],
  rest: [
    (item) => Schema.StructWithRest(Schema.Struct({}), [prefixed("x", Schema.Int), prefixed("y", item)]),
    keyed((id) => `y${id}`),
    Object.values
  ]
}
const wrappers = [
  [(inner) => inner, (value) => value, (value) => value],
  [Schema.NullOr, (value) => value, (value) => value],
  [(inner) => Schema.suspend(() => inner), (value) => value, (value) => value],
  [(inner) => Schema.Struct({ inner }), (inner) => ({ inner }), ({ inner }) => inner]
]
const itemWith = (more, id = Schema.String) => Schema.Struct({ id, size: Schema.Int, ...more })
const withBob = (items) => [{ id: "bob", size: 0 }, ...items]
const rewrittenIfOld = (more) =>
  "added" in more ? Schema.Array(itemWith(more)) : decoding(byId)(Schema.Array(itemWith(more, Lower)))

const plans = fc.uniqueArray(
  fc.record({
    id: fc.constantFrom("ann", "bob", "cy", "dan", "eve"),
    action: fc.constantFrom("keep", "remove", "change", "add")
  }),
  { selector: ({ id }) => id, minLength: 2 }
)

const besideText = (more) => Schema.Struct({ size: Schema.Int, text: Schema.fromJsonString(itemWith(more)) })
const tagged = (more) => Schema.Union([Schema.TaggedStruct("On", more), Schema.TaggedStruct("Off", {})])

describe("an old node's update of a LeaderDocument", () => {
  for (const [name, [collectionOf, make, list]] of Object.entries(collections))
    it.effect(`stores its result with the unknown fields, or fails and stores nothing (${name})`, () =>
      Effect.gen(function* () {
        for (const [plan, [wrapperOf, wrap, unwrap]] of yield* Effect.promise(() =>
          fc.sample(fc.tuple(plans, fc.constantFrom(...wrappers)), 12)
        )) {
          const schemaWith = (more) => wrapperOf(collectionOf(itemWith(more)))
          const without = (skipped) => plan.filter(({ action }) => action !== skipped)
          const first = wrap(make(without("add").map(({ id }) => ({ id, size: 0, added: id }))))
          const items = without("remove").map(({ action, id }) => ({ id, size: action === "keep" ? 0 : 1 }))
          const { onNew, onOld, refusal } = yield* deploy(schemaWith, first, () => wrap(make(items)))
          const where = JSON.stringify(plan)
          const keeping = { record: ["keep", "change"], rest: ["keep", "change"], lowerCaseKeys: [] }[name] ?? ["keep"]
          if (without("add").some(({ action }) => !keeping.includes(action))) {
            assert.match(refusal, /would lose the field "value\..*added"/, where)
            assert.sameDeepMembers(
              list(unwrap(onNew.value)),
              without("add").map(({ id }) => ({ id, size: 0, added: id }))
            )
            continue
          }

          const codec = Schema.toCodecJson(schemaWith({}))
          const plain = yield* Effect.flatMap(Schema.encodeEffect(codec)(wrap(make(items))), Schema.decodeEffect(codec))
          assert.deepStrictEqual(list(unwrap(onOld.value)), list(unwrap(plain)), where)
          assert.strictEqual(onNew.added, "top", where)
          assert.sameDeepMembers(
            list(unwrap(onNew.value)).map(({ added, id }) => [id, added]),
            without("remove").map(({ action, id }) => [id, keeping.includes(action) ? id : undefined]),
            where
          )
        }
      })
    )

  const [eve, ann] = ["Eve", "Ann"].map((id) => ({ id, size: 0, added: id }))

  it.effect("keeps the unknown fields of an element that decoding changes", () =>
    Effect.gen(function* () {
      const { onNew } = yield* deploy((more) => Schema.Array(itemWith(more, Lower)), [eve, ann], withBob)
      assert.deepStrictEqual(
        onNew.value,
        withBob([
          { ...eve, id: "eve" },
          { ...ann, id: "ann" }
        ])
      )
    })
  )

  it.effect("keeps the unknown fields in a string that it leaves alone", () =>
    Effect.gen(function* () {
      const { onNew } = yield* deploy(besideText, { size: 0, text: eve }, (value) => ({ ...value, size: 1 }))
      assert.deepStrictEqual(onNew.value, { size: 1, text: eve })
    })
  )

  it.effect("keeps the unknown fields of a struct that has no known ones", () =>
    Effect.gen(function* () {
      const { onNew } = yield* deploy(Schema.Struct, { added: "x" }, () => ({}))
      assert.deepStrictEqual(onNew.value, { added: "x" })
    })
  )

  it.effect.each([
    ["the removal of an empty struct", (more) => Schema.NullOr(Schema.Struct(more)), { added: "x" }, () => null],
    ["an empty struct in an array", (more) => Schema.Array(Schema.Struct(more)), [{ added: "x" }], () => []],
    [
      "an empty struct in a map",
      (more) =>
        Schema.ReadonlyMap(
          Schema.String,
          Schema.suspend(() => Schema.Struct(more))
        ),
      new Map([["eve", { added: "x" }]]),
      () => new Map()
    ],
    [
      "an empty struct in a string",
      (more) => Schema.fromJsonString(Schema.Struct({ size: Schema.Int, flags: Schema.Struct(more) })),
      { size: 0, flags: { added: "x" } },
      () => ({ size: 1, flags: {} })
    ],
    ["a string", (more) => Schema.fromJsonString(itemWith(more)), eve, (item) => ({ ...item, size: 1 })],
    [
      "a member of a union that takes anything",
      (more) => Schema.Array(Schema.Union([itemWith(more), Schema.Json])),
      [eve],
      ([item]) => [{ ...item, size: 1 }]
    ],
    ["another member of a union", tagged, { _tag: "On", added: "x" }, () => ({ _tag: "Off" })],
    ["a schema that reorders and rewrites", rewrittenIfOld, [eve, ann], (items) => items.slice(0, 1)]
  ])("fails rather than lose a field to %s", ([, schemaWith, first, change]) =>
    Effect.gen(function* () {
      const { onNew, refusal } = yield* deploy(schemaWith, first, change)
      assert.include(refusal, "added")
      assert.deepStrictEqual(onNew, { value: first, added: "top" })
    })
  )
})
