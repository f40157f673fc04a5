import { OptionInvalid } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, type Layer, Redacted } from "effect"

import { LeaderLocality, SwimRttProbe, TcpConnectProbe, UdpEchoProbe } from "../src/index.ts"

const positive = "must be more than zero, not"
const echo = { addressOf: () => Effect.undefined }

describe("a layer with a wrong option", () => {
  it.effect.each([
    [
      LeaderLocality.layer({ evaluationTimeout: "2 seconds" }),
      "LeaderLocality: evaluationTimeout must be longer than probeTimeout, not 2 s"
    ],
    [SwimRttProbe.layer({ timeout: 0 }), `SwimRttProbe: timeout ${positive} 0`],
    [TcpConnectProbe.layer({ timeout: { seconds: -1 } }), `TcpConnectProbe: timeout ${positive} -1 s`],
    [UdpEchoProbe.layer({ ...echo, key: Redacted.make("short") }), "UdpEchoProbe: key must have 16 characters or more"]
  ] as unknown as ReadonlyArray<[Layer.Layer<unknown>, string]>)("%#: says so in one sentence", ([layer, sentence]) =>
    Effect.gen(function* () {
      const refusal = Cause.squash(yield* Effect.flip(Effect.sandbox(Effect.provide(Effect.void, layer))))
      assert.instanceOf(refusal, OptionInvalid)
      assert.strictEqual(refusal.message, sentence)
    })
  )
})
