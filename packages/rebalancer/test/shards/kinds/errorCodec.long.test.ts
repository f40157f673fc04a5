// @effect-diagnostics globalErrorInEffectFailure:off missingEffectContext:off
import { assert, describe, it } from "@effect/vitest"
import { DateTime, Effect, Layer, Logger, Schema, Stream } from "effect"
import * as fc from "fast-check"

import { ShardCallFailed, ShardKind } from "../../../src/index.ts"
import { bare, BareShards } from "../../support/BareShards.ts"
import { ownerAndCaller } from "../../support/ownerAndCaller.ts"
import { contentsOf, schemaAndValue } from "../../support/schemasAndValues.ts"

class Refused extends Schema.Error<Refused>("Refused")({ message: Schema.String }) {}
class Missing extends Schema.TaggedError<Missing>()("Missing", { hint: Schema.UndefinedOr(Schema.String) }) {}

const Other = ShardKind.make({ name: "other", shards: 1, request: Schema.Int })
const nested = () => Other.call("key", "no number")
const die = () => Effect.die(new Error("no"))
const throwing = () => {
  throw new TypeError("no balance")
}

/** What a call and a stream fail with, if their handler runs `handle`. */
const failuresOf = (error, handle) => {
  const Kind = ShardKind.make({ name: "kind", shards: 1, error })
  const run = () => Effect.all([Kind.answer(handle), Kind.stream(() => Stream.fromEffect(handle()))])
  const layer = ShardKind.merge(Kind.layerLocal({ run }), Other.layerLocal({ run: () => Effect.void }))
  return Effect.all([Kind.call("key", null), Stream.runDrain(Kind.subscribe("key", null))].map(Effect.flip)).pipe(
    Effect.provide(Layer.provide(layer, Logger.layer([])))
  )
}

describe("a handler's failure", () => {
  it.effect.each([
    ["a defect", Refused, () => Effect.sync(throwing), { name: "TypeError" }],
    ["a throw before the handler's effect", Refused, throwing, { name: "TypeError" }],
    ["an interruption", Refused, () => Effect.interrupt, {}],
    ["the failure of its own call", Refused, nested, { code: "invalidQuestion" }],
    ["the same under a schema that takes anything", Schema.Unknown, nested, { code: "invalidQuestion" }],
    ["an error of another class", Refused, () => Effect.fail(new RangeError("far")), { name: "RangeError" }]
  ])("is not the declared error that it looks like: %s", ([, error, handle, fields]) =>
    Effect.map(failuresOf(error, handle), (failures) => {
      for (const failure of failures) {
        assert.instanceOf(failure, ShardCallFailed)
        assert.strictEqual(failure.outcome, "failed")
        assert.instanceOf(failure.error, Error)
        assert.deepInclude(failure.error, fields)
      }
    })
  )

  it.effect("is not the declared error if the handler's fiber was interrupted", () =>
    Effect.gen(function* () {
      const Kind = ShardKind.make({ name: "kind", shards: 1, error: Refused })
      const interrupted = Effect.withFiber((fiber) =>
        Effect.andThen(
          Effect.sync(() => fiber.interruptUnsafe()),
          Effect.never
        )
      )
      const layer = Layer.provide(Kind.layerLocal({ run: () => Kind.answer(() => interrupted) }), Logger.layer([]))
      assert.instanceOf(yield* Effect.provide(Effect.flip(Kind.call("key", null)), layer), ShardCallFailed)
    })
  )

  it.effect("is the failure of its own call, if the kind declares that class", () =>
    Effect.map(failuresOf(Schema.Union([Missing, ShardCallFailed]), nested), (failures) => {
      for (const failure of failures) assert.deepInclude(failure, { name: "other", outcome: "notRun" })
    })
  )

  it("arrives as declared, whatever its fields are", () =>
    fc.assert(
      fc.property(schemaAndValue, async ({ schema, value }) => {
        class Failed extends Schema.TaggedError<Failed>()("Failed", { field: schema }) {}
        const expected = contentsOf(Schema.decodeSync(schema)(Schema.encodeSync(schema)(value)))
        for (const failure of await Effect.runPromise(failuresOf(Failed, () => new Failed({ field: value })))) {
          assert.instanceOf(failure, Failed)
          assert.deepStrictEqual(contentsOf(failure.field), expected)
        }
      }),
      { examples: [[{ schema: Schema.UndefinedOr(Schema.String), value: undefined }]] }
    ))

  class Broken extends Schema.TaggedError<Broken>()("Broken", { cause: Schema.Unknown }) {}
  it.effect("may have an Error as its cause", () =>
    Effect.map(
      failuresOf(Broken, () => new Broken({ cause: new RangeError("far") })),
      (failures) => {
        for (const failure of failures) assert.instanceOf(failure.cause, RangeError)
      }
    )
  )

  it.effect("names the field of a declared error that cannot travel", () =>
    Effect.map(
      failuresOf(Broken, () => new Broken({ cause: DateTime.makeUnsafe(0) })),
      (failures) => {
        for (const failure of failures) {
          assert.deepInclude(failure, { outcome: "unknown", code: "invalidAnswer" })
          assert.include(failure.detail, `at ["cause"]`)
        }
      }
    )
  )

  it.effect("is recognised by its shape only if the owner has no kind", () =>
    Effect.gen(function* () {
      const Kind = ShardKind.make({ name: "kind", shards: 1, error: Refused })
      const Undeclared = ShardKind.make({ name: "undeclared", shards: 1 })
      const Declared = ShardKind.make({ name: "undeclared", shards: 1, error: Refused })
      const owner = Layer.merge(
        BareShards.layer({ name: "kind", shards: 1, run: () => bare.answer(die) }),
        Undeclared.layer({ run: () => Undeclared.answer(die) })
      )
      const run = yield* ownerAndCaller(
        Layer.provide(owner, Logger.layer([])),
        ShardKind.merge(Kind.layer(), Declared.layer())
      )
      const [byShape, byOwner] = yield* run([Kind.call("key", null), Declared.call("key", null)].map(Effect.flip))
      assert.instanceOf(byShape, Refused)
      assert.deepInclude(byOwner, { code: "handlerFailed" })
    })
  )
})
