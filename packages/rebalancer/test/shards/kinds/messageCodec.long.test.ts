// @effect-diagnostics missingEffectContext:off missingReturnYieldStar:off
import { deserialize, serialize } from "node:v8"

import { assert, describe, it } from "@effect/vitest"
import { DateTime, Effect, Option, Redacted, Result, Schema, SchemaParser, SchemaTransformation, Stream } from "effect"
import * as fc from "fast-check"

import { ShardKind } from "../../../src/index.ts"
import { readRequest, writeRequest } from "../../../src/shards/calls/callMessages.ts"
import { decodeAnnotated, decodeValue, encodeValue, withoutJsonNotes } from "../../../src/shards/calls/values.ts"
import { compileSchema } from "../../../src/shards/kinds/compileSchema.ts"
import { survivesCopy } from "../../../src/shards/kinds/exactForm.ts"
import { describeMismatch, messageCodec, requestCodec } from "../../../src/shards/kinds/messageCodec.ts"
import { bare, BareShards } from "../../support/BareShards.ts"
import { ownerAndCaller } from "../../support/ownerAndCaller.ts"
import { contentsOf, nearlyJsonSchemaAndValue, schemaAndValue } from "../../support/schemasAndValues.ts"

const kindOf = (request, reply = request, options = {}) =>
  ShardKind.make({
    ...options,
    name: "echo",
    shards: 1,
    request,
    reply,
    stream: { request, item: reply },
    read: { request, reply }
  })

const stateOf = (respond) => ({
  open: () => Effect.void,
  catchUp: () => Effect.succeed(0),
  read: (_, { question }) => respond(question)
})

const serving = (kind, respond) => ({
  state: stateOf(respond),
  run: () =>
    Effect.all([
      kind.answer(({ question }) => Effect.sync(() => respond(question))),
      kind.stream(({ question }) => Stream.sync(() => respond(question)))
    ])
})

/** A call, a stream and a read. */
const exchanges = (kind, request) => [
  kind.call("key", request),
  Effect.map(Stream.runCollect(kind.subscribe("key", request)), ([item]) => item),
  Effect.map(kind.read("key", request), ({ answer }) => answer)
]

const locally = (kind, respond, effects) =>
  Effect.provide(
    Effect.andThen(
      kind.use(({ ready }) => ready),
      Effect.all(effects)
    ),
    kind.layerLocal(serving(kind, respond))
  )

const roundTrip = (schema, value) => Schema.decodeSync(schema)(Schema.encodeSync(schema)(value))

const at = DateTime.makeUnsafe(0)
const Update = Schema.Struct({
  at: Schema.DateTimeUtc,
  nickname: Schema.optional(Schema.NullOr(Schema.String)),
  since: Schema.Union([Schema.String, Schema.Date])
})
const update = { at, nickname: undefined, since: new Date(5) }
const updateAsJson = { at: "1970-01-01T00:00:00.000Z", nickname: null, since: "1970-01-01T00:00:00.005Z" }

describe("a message of a kind", () => {
  it("arrives as its schema encodes and decodes it, in calls, streams and reads", () =>
    fc.assert(
      fc.property(schemaAndValue, async ({ schema, value }) => {
        const Echo = kindOf(schema)
        const received = []
        const respond = (question) => (received.push(question), value)
        const returned = await Effect.runPromise(locally(Echo, respond, exchanges(Echo, value)))
        const expected = contentsOf(roundTrip(schema, value))
        assert.deepStrictEqual(contentsOf([...received, ...returned]), Array(6).fill(expected))
      }),
      {
        numRuns: 150,
        examples: [
          [{ schema: Update, value: update }],
          [
            {
              schema: Schema.Union([Schema.Option(Schema.String), Schema.Option(Schema.DateTimeUtc)]),
              value: Option.some(at)
            }
          ]
        ]
      }
    ))

  it.effect("arrives so in another process", () =>
    Effect.gen(function* () {
      const Echo = kindOf(Update)
      const run = yield* ownerAndCaller(Echo.layer(serving(Echo, (question) => question)), Echo.layer())
      assert.deepStrictEqual(contentsOf(yield* run(exchanges(Echo, update))), contentsOf([update, update, update]))
    })
  )

  it("arrives so over a transport without streams", () => {
    const codec = messageCodec(Update)
    const sent = { name: "echo", shard: 0, key: "key", question: encodeValue(codec.encode(update)), waitMillis: 0 }
    const attempt = readRequest("a", JSON.parse(JSON.stringify(writeRequest(sent))))
    assert.deepStrictEqual(contentsOf(codec.decode(decodeAnnotated(attempt.question))), contentsOf(update))
  })

  it.effect("arrives so as the last item of a stream that reopens", () =>
    Effect.gen(function* () {
      const Echo = kindOf(Update)
      const lasts = []
      // The first start fails after its item, and the stream reopens at the second.
      const run = Effect.fnUntraced(function* () {
        yield* Echo.stream(({ last }) => (lasts.push(last), Stream.concat(Stream.make(update), Stream.never)))
        if (lasts.length === 0) yield* Effect.andThen(Effect.sleep("25 seconds"), Effect.fail("restart"))
      })
      const runRemotely = yield* ownerAndCaller(Echo.layer({ run }), Echo.layer())
      yield* runRemotely([Stream.runDrain(Stream.take(Echo.subscribe("key", update), 2))])
      assert.deepStrictEqual(contentsOf(lasts), contentsOf([undefined, update]))
    })
  )

  it.effect("may fill most of the 16 MiB, although it has an instance", () =>
    Effect.gen(function* () {
      const Echo = kindOf(Schema.Option(Schema.String))
      const text = "x".repeat(15 * 1024 * 1024)
      const [reply] = yield* locally(Echo, (question) => question, [Echo.call("key", Option.some(text))])
      assert.isTrue(Option.getOrThrow(reply) === text)
    })
  )

  it.effect("reaches an owner that ignores a field which its schema lacks", () =>
    Effect.gen(function* () {
      const Newer = kindOf(Schema.Struct({ added: Schema.Option(Schema.Duration), ...Update.fields }), Update)
      const Older = kindOf(Update, Update, { onExcessProperty: "ignore" })
      const run = yield* ownerAndCaller(Older.layer(serving(Older, (question) => question)), Newer.layer())
      const replies = yield* run(exchanges(Newer, { added: Option.none(), ...update }))
      assert.deepStrictEqual(contentsOf(replies), contentsOf([update, update, update]))
    })
  )

  let encodings = 0
  const Counted = Schema.String.pipe(
    Schema.decode(SchemaTransformation.transform({ decode: String, encode: (text) => (encodings++, text) }))
  )

  it("is encoded only once if it has a long string beside an instance", () => {
    encodings = 0
    const codec = messageCodec(Schema.Struct({ at: Schema.DateTimeUtc, text: Counted }))
    const message = { at, text: "x".repeat(100_000) }
    const sent = encodeValue(codec.encode(message))
    assert.strictEqual(encodings, 1)
    assert.deepStrictEqual(contentsOf(codec.decode(decodeAnnotated(sent))), contentsOf(message))
  })

  it("is encoded only once if its instances are all that JSON lacks", () => {
    encodings = 0
    const Row = Schema.Struct({ name: Counted, at: Schema.NullOr(Schema.DateTimeUtc), age: Schema.Option(Schema.Int) })
    const rows = Array.from({ length: 1000 }, (_, age) => ({
      name: "ann",
      at: age > 0 ? at : null,
      age: Option.some(age)
    }))
    const codec = messageCodec(Schema.Array(Row))
    const sent = encodeValue(codec.encode(rows))
    assert.strictEqual(encodings, rows.length)
    assert.isString(sent)
    assert.deepStrictEqual(contentsOf(codec.decode(decodeAnnotated(sent))), contentsOf(rows))
  })

  it("is refused for the field that is wrong, and not for its instances", () => {
    const Sent = Schema.Struct({ at: Schema.DateTimeUtc, note: Schema.Int })
    const Expected = Schema.Struct({ ...Sent.fields, note: Schema.String })
    const sent = decodeAnnotated(encodeValue(messageCodec(Sent).encode({ at, note: 7 })))
    const refusal = Result.try(() => requestCodec(Expected).decode(sent))
    assert.include(describeMismatch(refusal.failure), `at ["note"]`)
  })

  it("may have a cycle under Unknown, beside an instance", () => {
    const codec = messageCodec(Schema.Struct({ at: Schema.DateTimeUtc, any: Schema.Unknown }))
    const any = {}
    any.self = any
    const received = codec.decode(decodeAnnotated(encodeValue(codec.encode({ at, any }))))
    assert.strictEqual(received.any.self, received.any)
  })

  it("may have an instance under the key __proto__", () => {
    const codec = messageCodec(Schema.Record(Schema.String, Schema.DateTimeUtc))
    const times = Object.fromEntries([["__proto__", at]])
    assert.deepStrictEqual(
      contentsOf(codec.decode(decodeAnnotated(encodeValue(codec.encode(times))))),
      contentsOf(times)
    )
  })

  class Socket {
    readonly port = 80
  }
  it.effect.each([
    ["a function", Schema.Unknown, () => 1],
    ["an instance under Unknown", Schema.Unknown, at],
    ["an instance without a JSON form", Schema.instanceOf(Socket), new Socket()],
    [
      "a secret that must not be encoded",
      Schema.Redacted(Schema.String, { disallowJsonEncode: true }),
      Redacted.make("s")
    ]
  ])("is refused with the path of %s", ([, field, value]) =>
    Effect.gen(function* () {
      const Echo = kindOf(Schema.Struct({ at: Schema.DateTimeUtc, list: Schema.Array(field) }))
      const wrong = { at, list: [value] }
      const attempts = [...exchanges(Echo, wrong), ...exchanges(Echo, { at, list: [] })]
      const failures = yield* locally(Echo, () => wrong, attempts.map(Effect.flip))
      assert.deepStrictEqual(
        failures.map(({ code }) => code),
        [...Array(3).fill("invalidQuestion"), ...Array(3).fill("invalidAnswer")]
      )
      for (const { detail } of failures) assert.include(detail, `at ["list"][0]`)
    })
  )

  it.effect("that does not fit the owner's schemas fails a read as it fails a call", () =>
    Effect.gen(function* () {
      const Strict = kindOf(Schema.Int)
      const Loose = kindOf(Schema.Unknown)
      const run = yield* ownerAndCaller(Strict.layer(serving(Strict, () => "text")), Loose.layer())
      const codes = (request) =>
        run(exchanges(Loose, request).map((effect) => Effect.map(Effect.flip(effect), ({ code }) => code)))
      assert.deepStrictEqual(yield* codes("text"), Array(3).fill("invalidQuestion"))
      assert.deepStrictEqual(yield* codes(1), Array(3).fill("invalidAnswer"))
    })
  )
})

/** What a process sends that uses the schema without a kind, and what it makes of the bytes that it gets. */
const withoutKind = (schema) => {
  const json = Schema.toCodecJson(schema)
  return {
    write: (value) => {
      const encoded = Schema.encodeSync(schema)(value)
      return serialize(survivesCopy(encoded) ? encoded : Schema.encodeSync(json)(value))
    },
    read: (bytes) => {
      const sent = typeof bytes === "string" ? JSON.parse(bytes) : deserialize(bytes)
      return Result.getOrElse(Schema.decodeResult(schema)(sent), () => Schema.decodeSync(json)(sent))
    }
  }
}

describe("a message for a release with a wider schema", () => {
  it("arrives unchanged, also where that schema takes its JSON form", () =>
    fc.assert(
      fc.property(nearlyJsonSchemaAndValue, ({ schema, value }) => {
        const sent = decodeAnnotated(encodeValue(messageCodec(schema).encode(value)))
        const Wider = Schema.Union([schema, Schema.Json])
        assert.deepStrictEqual(
          contentsOf(messageCodec(Wider).decode(sent)),
          contentsOf(Schema.decodeSync(Wider)(Schema.encodeSync(schema)(value)))
        )
      }),
      { numRuns: 500 }
    ))

  it.effect("keeps a DateTime apart from a string, and an Option apart from a struct, in both directions", () =>
    Effect.gen(function* () {
      const Narrow = Schema.Struct({ at: Schema.DateTimeUtc, seat: Schema.Option(Schema.Int) })
      const Wide = Schema.Struct({
        at: Schema.Union([Schema.String, Schema.DateTimeUtc]),
        seat: Schema.Union([Schema.Option(Schema.Int), Schema.TaggedStruct("Some", { value: Schema.Int })])
      })
      const message = { at, seat: Option.some(7) }
      const Owner = kindOf(Wide, Narrow)
      const Caller = kindOf(Narrow, Wide)
      const received = []
      const respond = (question) => (received.push(question), message)
      const run = yield* ownerAndCaller(Owner.layer(serving(Owner, respond)), Caller.layer())
      const returned = yield* run(exchanges(Caller, message))
      assert.deepStrictEqual(contentsOf([...received, ...returned]), Array(6).fill(contentsOf(message)))
    })
  )

  it("keeps undefined apart from null for a release whose field takes both", () => {
    const Older = Schema.Struct({ ...Update.fields, nickname: Schema.optional(Schema.String), since: Schema.Null })
    const Newer = Schema.Struct({ ...Update.fields, since: Schema.Null })
    const message = { ...update, since: null }
    const sent = decodeAnnotated(encodeValue(messageCodec(Older).encode(message)))
    assert.deepStrictEqual(contentsOf(messageCodec(Newer).decode(sent)), contentsOf(message))
  })
})

const outcomeOf = (parse, value) =>
  Result.match(
    Result.try(() => Result.getOrThrowWith(parse(value), (issue) => new Schema.SchemaError(issue))),
    { onSuccess: contentsOf, onFailure: String }
  )

describe("the compiled schema of a message", () => {
  it("takes and refuses what the user's schema does, with the same words", () => {
    const any = fc.oneof(schemaAndValue, nearlyJsonSchemaAndValue)
    return fc.assert(
      fc.property(any, any, fc.constantFrom("ignore", "error"), ({ schema, value }, other, onExcessProperty) => {
        const options = { onExcessProperty }
        const compiled = compileSchema(schema.ast, options)
        const interpreted = SchemaParser.decodeUnknownResult(schema, options)
        const encoded = Schema.encodeSync(schema)(value)
        for (const sent of [encoded, other.value, { ...encoded, b: other.value }, { ...encoded, c: 1 }])
          assert.deepStrictEqual(outcomeOf(compiled, sent), outcomeOf(interpreted, sent))
      }),
      { numRuns: 300 }
    )
  })

  it("leaves the user's own schema as it is, so its checks run once", () => {
    let checks = 0
    const Seat = Schema.Struct({ row: Schema.Int.check(Schema.makeFilter((row) => (checks++, row > 0))) })
    const Seats = Schema.Struct({ seat: Seat, next: Schema.optionalKey(Schema.suspend(() => Seats)) })
    const codec = messageCodec(Seats)
    codec.decode(codec.encode({ seat: { row: 1 }, next: { seat: { row: 2 } } }))
    assert.throws(() => codec.decode({ seat: { row: 1 }, next: { seat: { row: 0 } } }))
    checks = 0
    assert.throws(() => Schema.decodeSync(Seat)({ row: 0 }))
    assert.throws(() => Schema.encodeSync(Seats)({ seat: { row: 0 } }))
    assert.strictEqual(checks, 2)
  })
})

const writtenAs = (is, text) =>
  Schema.declare(is, {
    toCodecJson: () =>
      Schema.link()(Schema.String, SchemaTransformation.transform({ decode: String, encode: () => text }))
  })
const tagged = (tag) => Schema.TaggedStruct(tag, { at: writtenAs(DateTime.isDateTime, tag) })

describe("beside processes without a kind", () => {
  it("each end gets what two such processes get from each other", () =>
    fc.assert(
      fc.property(schemaAndValue, ({ schema, value }) => {
        const plain = withoutKind(schema)
        const codec = messageCodec(schema)
        const today = Result.try(() => contentsOf(plain.read(plain.write(value))))
        fc.pre(Result.isSuccess(today))
        const sent = encodeValue(codec.encode(value))
        assert.deepStrictEqual(contentsOf(plain.read(withoutJsonNotes(sent))), today.success)
        assert.deepStrictEqual(contentsOf(plain.read(serialize(decodeValue(sent)))), today.success)
        assert.deepStrictEqual(contentsOf(codec.decode(decodeAnnotated(plain.write(value)))), today.success)
      }),
      { numRuns: 500 }
    ))

  it.each([
    ["plain data with a form of its own", writtenAs(Array.isArray, "list"), [1], "list"],
    ["a symbol", Schema.Symbol, Symbol.for("seat"), "Symbol(seat)"],
    ["a class with two forms", Schema.Union([tagged("A"), tagged("B")]), { _tag: "B", at }, { _tag: "B", at: "B" }]
  ])("the JSON form is the schema's own for %s", (_, field, value, json) => {
    const codec = messageCodec(Schema.Tuple([Schema.DateTimeUtc, field]))
    assert.deepStrictEqual(decodeValue(encodeValue(codec.encode([at, value]))), [updateAsJson.at, json])
  })

  const Echo = kindOf(Update)

  it.effect("an owner without the kind gets the JSON form, and its reply is understood", () =>
    Effect.gen(function* () {
      const received = []
      const respond = (question) => (received.push(question), question)
      const run = yield* ownerAndCaller(
        BareShards.layer({ name: "echo", shards: 1, ...serving(bare, respond) }),
        Echo.layer()
      )
      for (const reply of yield* run(exchanges(Echo, update))) assert.isTrue(DateTime.isDateTime(reply.at))
      assert.deepStrictEqual(received, [updateAsJson, updateAsJson, updateAsJson])
    })
  )

  it.effect("a caller without the kind gets the JSON form", () =>
    Effect.gen(function* () {
      const run = yield* ownerAndCaller(
        Echo.layer(serving(Echo, () => update)),
        BareShards.layer({ name: "echo", shards: 1 })
      )
      assert.deepStrictEqual(yield* run(exchanges(bare, updateAsJson)), [updateAsJson, updateAsJson, updateAsJson])
    })
  )
})
