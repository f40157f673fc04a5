import { LeaderLease, LeaderNote } from "@coterie/election"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"

import { trackNotes } from "../../../src/runtime/election/namedNotes.ts"

it.effect("the voters may change only once the leader has opened every note in its own term", () =>
  Effect.gen(function* () {
    const { areOpenIn, layer } = trackNotes(() => Layer.fresh(LeaderNote.layerMemory))
    assert.isTrue(areOpenIn(1))
    const notes = yield* Effect.forEach(["a", "b"], (name) => Layer.build(layer(name)))
    const open = (index: number, term: number) =>
      Effect.provideService(Context.get(notes[index], LeaderNote).open, LeaderLease, { term })
    yield* open(0, 1)
    assert.isFalse(areOpenIn(1))
    yield* open(1, 1)
    assert.deepStrictEqual([areOpenIn(1), areOpenIn(2)], [true, false])
  })
)

it.effect("a change of the voters waits for a note only until the note's scope closes", () =>
  Effect.gen(function* () {
    const { areOpenIn, layer } = trackNotes(() => LeaderNote.layerMemory)
    assert.isFalse(yield* Effect.scoped(Effect.map(Layer.build(layer("limits")), () => areOpenIn(1))))
    assert.isTrue(areOpenIn(1))
  })
)
