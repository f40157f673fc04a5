/** Generates a schema together with values of its type. */
import {
  BigDecimal,
  Chunk,
  DateTime,
  Duration,
  Effect,
  Exit,
  HashMap,
  Option,
  Redacted,
  Result,
  Schema,
  SchemaTransformation,
  Struct
} from "effect"
import * as fc from "fast-check"

class Money {
  readonly cents: bigint
  constructor(cents: bigint) {
    this.cents = cents
  }
}
const MoneySchema = Schema.instanceOf(Money, {
  toCodecJson: () =>
    Schema.link<Money>()(
      Schema.BigInt,
      SchemaTransformation.transform({ decode: (cents) => new Money(cents), encode: ({ cents }) => cents })
    )
})

const date = fc.date({ min: new Date(0), max: new Date(4e12), noInvalidDate: true })
const at = date.map((value) => DateTime.makeUnsafe(value))
/** With the strings that the JSON forms of other types are. */
const text = fc.oneof(fc.string(), fc.constantFrom("NaN", "7", "2027-01-04T12:00:00.000Z", "https://example.com/"))
const of = (name, schema, values) => ({ name, schema, values })

const leaves = [
  of("String", Schema.String, text),
  of("Number", Schema.Number, fc.oneof(fc.double(), fc.constantFrom(NaN, -0, Infinity))),
  of("BigInt", Schema.BigInt, fc.bigInt()),
  of("Null", Schema.Null, fc.constant(null)),
  of("Undefined", Schema.Undefined, fc.constant(undefined)),
  of("Date", Schema.Date, date),
  of("Uint8Array", Schema.Uint8Array, fc.uint8Array()),
  of("Symbol", Schema.Symbol, fc.constant(Symbol.for("seat"))),
  of("FiniteFromString", Schema.FiniteFromString, fc.integer()),
  of("Unknown", Schema.Struct({ any: Schema.Unknown }), fc.record({ any: fc.oneof(date, fc.bigInt(), text) })),
  of("DateTimeUtc", Schema.DateTimeUtc, at),
  of("DateTimeUtcFromString", Schema.DateTimeUtcFromString, at),
  of("DateTimeZoned", Schema.DateTimeZoned, at.map(DateTime.setZoneNamedUnsafe("Europe/Rome"))),
  of("Duration", Schema.Duration, fc.oneof(fc.nat().map(Duration.millis), fc.constant(Duration.infinity))),
  of("BigDecimal", Schema.BigDecimal, fc.constantFrom("7", "0.25").map(BigDecimal.fromStringUnsafe)),
  of("URL", Schema.URL, fc.constant(new URL("https://example.com/"))),
  of(
    "Money",
    MoneySchema,
    fc.bigInt().map((cents) => new Money(cents))
  )
]

const few = { maxLength: 3 }
const keys = fc.constantFrom("a", "0", "constructor")

/** Each takes two types, and uses one or both. */
const containers = {
  Struct: (a, b) => [Schema.Struct({ a: a.schema, b: b.schema }), fc.record({ a: a.values, b: b.values })],
  optional: (a, b) => [
    Schema.Struct({ a: a.schema, b: Schema.optional(Schema.NullOr(b.schema)) }),
    fc.record({ a: a.values, b: fc.oneof(b.values, fc.constantFrom(null, undefined)) }, { requiredKeys: ["a"] })
  ],
  Class: (a, b) => {
    class Pair extends Schema.Class<Pair>(`Pair(${a.name}, ${b.name})`)({ a: a.schema, b: b.schema }) {}
    return [Pair, fc.record({ a: a.values, b: b.values }).map((fields) => new Pair(fields))]
  },
  Union: (a, b) => [Schema.Union([a.schema, b.schema]), fc.oneof(a.values, b.values)],
  Tuple: (a, b) => [Schema.Tuple([a.schema, b.schema]), fc.tuple(a.values, b.values)],
  Array: (a, b) => [Schema.Array(Schema.Union([a.schema, b.schema])), fc.array(fc.oneof(a.values, b.values), few)],
  Record: (a) => [Schema.Record(Schema.String, a.schema), fc.dictionary(keys, a.values)],
  suspend: (a) => [Schema.suspend(() => a.schema), a.values],
  Option: (a) => [Schema.Option(a.schema), fc.oneof(a.values.map(Option.some), fc.constant(Option.none()))],
  Result: (a, b) => [
    Schema.Result(a.schema, b.schema),
    fc.oneof(a.values.map(Result.succeed), b.values.map(Result.fail))
  ],
  Exit: (a, b) => [
    Schema.Exit(a.schema, b.schema, Schema.String),
    fc.oneof(a.values.map(Exit.succeed), b.values.map(Exit.fail))
  ],
  Redacted: (a) => [Schema.Redacted(a.schema), a.values.map((value) => Redacted.make(value))],
  Chunk: (a) => [Schema.Chunk(a.schema), fc.array(a.values, few).map(Chunk.fromIterable)],
  Map: (a) => [Schema.ReadonlyMap(Schema.String, a.schema), a.values.map((value) => new Map([["a", value]]))],
  HashMap: (a) => [Schema.HashMap(Schema.String, a.schema), a.values.map((value) => HashMap.make(["a", value]))]
}

const types = (depth: number, ofLeaves, ofContainers) => {
  const leaf = fc.constantFrom(...ofLeaves)
  if (depth === 0) return leaf
  const within = types(depth - 1, ofLeaves, ofContainers)
  const container = fc
    .tuple(fc.constantFrom(...Object.keys(ofContainers)), within, within)
    .map(([name, a, b]) => of(`${name}(${a.name}, ${b.name})`, ...ofContainers[name](a, b)))
  return fc.oneof(leaf, { arbitrary: container, weight: 5 })
}

const withValue = ({ name, schema, values }) =>
  values.map((value) => ({ schema, value, [fc.toStringMethod]: () => `${name}: ${fc.stringify(contentsOf(value))}` }))

export const schemaAndValue = types(3, leaves, containers).chain(withValue)

const anyTime = fc.date({ noInvalidDate: true }).map((value) => DateTime.makeUnsafe(value))

const nearlyJsonLeaves = [
  ...leaves.filter(({ name }) => /^(String|Number|Null|Undefined|FiniteFromString|DateTimeUtc.*)$/.test(name)),
  of("DateTimeUtc", Schema.DateTimeUtc, anyTime),
  of("Boolean", Schema.Boolean, fc.boolean()),
  of("Finite", Schema.Finite, fc.double({ noNaN: true, noDefaultInfinity: true })),
  of("Literals", Schema.Literals(["NaN", "None", 7]), fc.constantFrom("NaN", "None", 7)),
  of("LikeNone", Schema.TaggedStruct("None", {}), fc.constant({ _tag: "None" })),
  of("caught", Schema.DateTimeUtc.pipe(Schema.catchDecoding(() => Effect.succeedSome(DateTime.makeUnsafe(1)))), at)
]

const tagged = (tag, { schema, values }) =>
  of(tag, Schema.TaggedStruct(tag, { a: schema }), fc.record({ _tag: fc.constant(tag), a: values }))

const nearlyJsonContainers = {
  ...Struct.pick(containers, ["Struct", "optional", "Class", "Union", "Tuple", "Array", "Record", "Option"]),
  tagged: (a, b) => containers.Union(tagged("A", a), tagged("B", b)),
  sameTag: (a, b) => containers.Union(tagged("A", a), tagged("A", b)),
  orUndefined: (a, b) => [
    Schema.Struct({ a: Schema.optionalKey(a.schema), b: Schema.optional(b.schema) }),
    fc.record({ a: a.values, b: fc.oneof(b.values, fc.constant(undefined)) }, { requiredKeys: [] })
  ],
  OptionFromNullOr: (a) => [Schema.OptionFromNullOr(a.schema), containers.Option(a)[1]]
}

/** Schemas of values that their JSON form is easily mistaken for. */
export const nearlyJsonSchemaAndValue = fc
  .oneof(...[1, 2, 3].map((depth) => types(depth, nearlyJsonLeaves, nearlyJsonContainers)))
  .chain(withValue)

/** A value as plain data. A comparison of instances would miss private fields, and see caches. */
export const contentsOf = (value) => {
  if (typeof value !== "object" || value === null || value instanceof Date) return value
  if (value instanceof Uint8Array) return { bytes: [...value] }
  if (Redacted.isRedacted(value)) return { redacted: contentsOf(Redacted.value(value)) }
  if (
    value instanceof URL ||
    DateTime.isDateTime(value) ||
    Duration.isDuration(value) ||
    BigDecimal.isBigDecimal(value)
  )
    return { text: String(value) }
  if (Exit.isExit(value))
    return Exit.isSuccess(value)
      ? { success: contentsOf(value.value) }
      : { error: contentsOf(value.cause.reasons[0].error) }
  if (Array.isArray(value)) return value.map(contentsOf)
  if (Chunk.isChunk(value)) return { chunk: contentsOf([...value]) }
  if (HashMap.isHashMap(value)) return { hashMap: contentsOf([...value]) }
  if (value instanceof Map) return { map: contentsOf([...value]) }
  const prototype = Object.getPrototypeOf(value) ?? Object.prototype
  return { of: value._tag ?? prototype.constructor.name, fields: contentsOf(Object.entries(value)) }
}
