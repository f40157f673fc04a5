import { registerHooks } from "node:module"

import { OptionInvalid } from "@coterie/membership/internal/options"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Layer } from "effect"

import { layerValkey } from "../../../../src/engines/valkey/driver/valkey.ts"

const hideIoredis = Effect.acquireRelease(
  Effect.sync(() =>
    registerHooks({
      resolve: (name, context, next) => next(name === "ioredis" ? "not-installed" : name, context)
    })
  ),
  (hooks) => Effect.sync(() => hooks.deregister())
)

const built = (options: Parameters<typeof layerValkey>[0]) =>
  Effect.scoped(Effect.exit(Layer.build(layerValkey(options))))

describe("layerValkey", () => {
  it.effect("names the package to install when the client is missing", () =>
    Effect.gen(function* () {
      yield* hideIoredis
      const error = yield* Effect.flip(Effect.scoped(Layer.build(layerValkey({ nodes: ["10.0.0.1:6379"] }))))
      assert.strictEqual(
        error.message,
        "the Valkey engine needs the package ioredis beside @coterie/node-agent: npm install ioredis"
      )
    })
  )

  it.effect.each<[string, Parameters<typeof layerValkey>[0]]>([
    ["nodes[0]", { nodes: ["10.0.0.1"] }],
    ["nodes[1]", { nodes: ["10.0.0.1:65535", "10.0.0.1:65536"] }],
    ["nodes", { nodes: [] }],
    ["pauseMax", { nodes: ["[fd00::1]:6379"], pauseMax: 5 }],
    ["window", { nodes: ["valkey-1:6379"], window: 0 }]
  ])("refuses a wrong %s as a defect that names it", ([option, options]) =>
    Effect.gen(function* () {
      const exit = yield* built(options)
      const defect = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
      assert.instanceOf(defect, OptionInvalid)
      assert.strictEqual(defect.option, option)
    })
  )
})
