/**
 * A leader writes each note again when it opens it. The voters may get a new majority only after that, or a note could
 * stay behind on the old ones.
 */
import { join } from "node:path"

import { LeaderLease, LeaderNote } from "@coterie/election"
import { Context, Effect, Layer } from "effect"

/** Where a voter keeps its copy, in its state directory. */
export const noteFileOf = (name: string | undefined): string =>
  name === undefined ? "decisions.json" : join("notes", `${name}.json`)

/** `layerOf` makes the note of a name. `areOpenIn` says whether this agent has opened all of its notes in the term. */
export const trackNotes = <E, R>(layerOf: (name: string) => Layer.Layer<LeaderNote, E, R>) => {
  const openedIn = new Map<string, number | undefined>()
  const tracked = Effect.fnUntraced(function* (name: string) {
    const { open } = Context.get(yield* Layer.build(layerOf(name)), LeaderNote)
    openedIn.set(name, undefined)
    yield* Effect.addFinalizer(() => Effect.sync(() => openedIn.delete(name)))
    return LeaderNote.of({
      open: Effect.tap(open, () => Effect.map(Effect.service(LeaderLease), ({ term }) => openedIn.set(name, term)))
    })
  })
  return {
    layer: (name: string) => Layer.effect(LeaderNote, tracked(name)),
    areOpenIn: (term: number): boolean => [...openedIn.values()].every((opened) => opened === term)
  }
}
