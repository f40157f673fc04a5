import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Exit, Redacted, Schema } from "effect"

import {
  checkOptions,
  duration,
  OptionInvalid,
  readTime,
  Time,
  timeProblem,
  withDefault,
  wrongOption
} from "../../src/platform/options.ts"

const Options = Schema.Struct({
  self: Schema.NonEmptyString,
  lease: duration("5 seconds"),
  poll: Schema.optionalKey(Time),
  share: withDefault(Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1 })), 1),
  password: Schema.optionalKey(Schema.Redacted(Schema.NonEmptyString)),
  urls: Schema.optionalKey(Schema.Array(Schema.Struct({ url: Schema.Literal("http://a") })))
}).check(
  Schema.makeFilter((options) => timeProblem(options)),
  Schema.makeFilter((options) =>
    options.poll === undefined || Duration.isLessThan(options.poll, options.lease)
      ? undefined
      : wrongOption(options, "poll", "must be shorter than lease", "nobody would notice its end")
  )
)

describe("times among options", () => {
  it("refuses months and years, which Effect would ignore", () => {
    for (const text of ["P1MT5S", "P1YT5S"]) assert.strictEqual(readTime(Temporal.Duration.from(text))._tag, "None")
  })

  it.effect.each([
    ["text", "5 seconds"],
    ["short text", "5s"],
    ["short text in ms", "5000ms"],
    ["an object", { seconds: 5 }],
    ["an object of several units", { seconds: 4, milliseconds: 1000, days: undefined }],
    ["a Temporal.Duration", Temporal.Duration.from("PT5S")],
    ["the fields of one", { years: 0, months: 0, seconds: 5 }],
    ["milliseconds", 5000],
    ["nanoseconds", 5_000_000_000n],
    ["seconds and nanoseconds", [5, 0]],
    ["a Duration", Duration.seconds(5)]
  ] as const)("may be written as %s", ([, lease]) =>
    Effect.gen(function* () {
      const checked = yield* checkOptions("Test", Options, { self: "a", lease })
      assert.strictEqual(Duration.toMillis(checked.lease), 5000)
    })
  )

  it("are text where options are decoded and encoded", () => {
    const decoded = Schema.decodeSync(Options)({ self: "a", lease: "2 minutes" })
    assert.deepStrictEqual(decoded, { self: "a", lease: Duration.minutes(2), share: 1 })
    assert.strictEqual(Schema.encodeSync(Options)(decoded).lease, "120000 millis")
    assert.deepStrictEqual(Schema.decodeSync(Options)({ self: "a", lease: "1d" }).lease, Duration.days(1))
  })
})

describe("a wrong option", () => {
  const time = 'must be a time such as "5 seconds", 5000 (ms) or { seconds: 5 }'
  it.effect.each([
    [{}, "self", "self is missing"],
    [{ self: "" }, "self", 'self must be a value with a length of at least 1, not ""'],
    [{ lease: "5 sconds" }, "lease", `lease ${time}, not "5 sconds"`],
    [{ lease: "5" }, "lease", `lease ${time}, not "5"`],
    // `Duration` takes these for zero.
    [{ lease: { second: 5 } }, "lease", `lease ${time}, not {"second":5}`],
    [{ lease: {} }, "lease", `lease ${time}, not {}`],
    [{ lease: { seconds: Number.NaN } }, "lease", `lease ${time}, not {"seconds":null}`],
    [{ lease: Number.NaN }, "lease", `lease ${time}, not NaN`],
    [{ lease: [Number.NaN, 1] }, "lease", `lease ${time}, not [null,1]`],
    [{ lease: -1 }, "lease", "lease must be more than zero, and finite, not -1 ms"],
    [{ poll: "90 seconds" }, "poll", "poll must be shorter than lease, not 1 m 30 s: nobody would notice its end"],
    [{ share: 1.5 }, "share", "share must be a value between 0 and 1, not 1.5"],
    [{ urls: [{ url: "http://me:pw@b" }] }, "urls[0].url", 'urls[0].url must be "http://a", not "http://***@b"'],
    [{ password: "hush" }, "password", "password must be Redacted"],
    [{ password: Redacted.make("") }, "password", "password must be a valid value"]
  ] as ReadonlyArray<[object, string, string]>)("%j is named in one sentence", ([wrong, option, detail]) =>
    Effect.gen(function* () {
      const input = Object.keys(wrong).length === 0 ? {} : { self: "a", ...wrong }
      const exit = yield* Effect.exit(checkOptions("Test", Options, input as never))
      const refusal = Exit.isFailure(exit)
        ? exit.cause.reasons.map((reason) => "defect" in reason && reason.defect)
        : []
      assert.deepStrictEqual(refusal, [new OptionInvalid({ of: "Test", option, detail })])
      assert.strictEqual((refusal[0] as OptionInvalid).message, `Test: ${detail}`)
    })
  )
})
