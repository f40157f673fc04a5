import { writeFileSync } from "node:fs"
import { join } from "node:path"

import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"

import { defineFeature, required } from "../../../src/compose.ts"
import { makeReloader } from "../../../src/runtime/reload/makeReloader.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const read = Effect.fnUntraced(function* (schema: Schema.Codec<unknown, unknown>, text: string, environment = {}) {
  const file = join(yield* temporaryFolder, "coterie.yaml")
  writeFileSync(file, `cluster: test\nmine:\n  key: ${text}\n`)
  const mine = defineFeature({ name: "mine", config: { mine: { key: required(schema, "A key.") } } })
  return (yield* makeReloader([mine], { file, environment })).config.mine.key
}, Effect.provide(NodeFileSystem.layer))

describe("a feature's own key", () => {
  it.live.each([
    ["6", Schema.Int, 6],
    ["-0.5", Schema.Finite, -0.5],
    ["5", Schema.Literals([3, 5]), 5],
    ["auto", Schema.Union([Schema.Literal("auto"), Schema.Int]), "auto"],
    ["7", Schema.Union([Schema.Literal("auto"), Schema.Int]), 7],
    ["true", Schema.NullOr(Schema.Boolean), true],
    ["[1, 2]", Schema.Array(Schema.Int), [1, 2]],
    ["[1, 2]", Schema.Tuple([Schema.String, Schema.Int]), ["1", 2]],
    ["{ a: 1 }", Schema.Record(Schema.String, Schema.Int), { a: 1 }],
    ["007", Schema.String, "007"],
    ["6", Schema.FiniteFromString, 6]
  ])("reads %s as its schema says, from the file and from the environment", ([text, schema, value]) =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* read(schema, text), value)
      assert.deepStrictEqual(yield* read(schema, "", { COTERIE_MINE__KEY: text }), value)
    })
  )

  it.live("is refused with its path when it is no number", () =>
    Effect.gen(function* () {
      assert.match((yield* Effect.flip(read(Schema.Int, "many"))).problems[0], /mine\.key: Expected number/i)
    })
  )
})
