/**
 * Every public function that takes options refuses an unknown one. The compiler lists those functions. Add a new one to
 * `support/optionCalls.ts`, or, if its argument holds no options, to `testdata/notOptions.txt`.
 */
import { Cause, Effect, Layer, Logger, type Scope } from "effect"
import { assert, describe, it } from "vitest"

import { read } from "../src/Sources.ts"
import { furtherCalls, optionCalls } from "./support/optionCalls.ts"
import { optionTakers } from "./support/optionTakers.ts"

const takers = optionTakers()
const notOptions = new Set(read("tools/repository/test/testdata/notOptions.txt").match(/^[^#\n].*/gm))

/** How the call fails, whether it throws, rejects, or returns an effect or a layer. */
const refusalOf = (call, options): Promise<string> =>
  Effect.suspend((): Effect.Effect<unknown, never, Scope.Scope> => {
    const result = call(options)
    const isLayer: boolean = Layer.isLayer(result)
    if (isLayer) return Layer.build(result as Layer.Layer<never>)
    return Effect.isEffect(result) ? (result as Effect.Effect<unknown>) : Effect.promise(async () => result)
  }).pipe(
    Effect.scoped,
    Effect.matchCause({ onSuccess: () => "accepted", onFailure: (cause) => Cause.prettyErrors(cause)[0].message }),
    Effect.provide(Logger.layer([])),
    Effect.runPromise
  )

it("each argument that may hold options is listed", () => {
  const listed = [...Object.keys(optionCalls), ...[...notOptions].filter((line) => !/ \.\w+$/.test(line))]
  assert.deepStrictEqual(new Set(listed), new Set(takers.keys()))
})

describe("an unknown option is refused", () => {
  const cases = new Map()
  for (const [name, call] of Object.entries({ ...optionCalls, ...furtherCalls })) {
    const { fields, groups = [] } = takers.get(name) ?? {}
    const misspelt = { misspelt: 1 }
    cases.set(name, { call, fields, options: misspelt })
    for (const group of groups) {
      const options = { [group.name]: group.isList ? [misspelt] : misspelt }
      cases.set(`${name} .${group.name}`, { call, fields: group.fields, options })
    }
  }

  it.each([...cases].filter(([name]) => !notOptions.has(name)))("by %s", async (_, { call, fields = [], options }) => {
    const message = await refusalOf(call, options)
    const known = /misspelt(?: is not an option; the options are|": it may have) (.*)/.exec(message)?.[1]
    assert.isDefined(known, message)
    // So it refuses no option that its type allows.
    assert.includeMembers(known.match(/\w+/g), fields)
  })
})
