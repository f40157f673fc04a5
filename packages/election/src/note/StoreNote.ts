/** `LeaderNote` stored with the lease of a `LeaseElection`. It is as durable as that store. */
import { checkOptions } from "@coterie/membership/internal/options"
import { Effect, Layer, Schema } from "effect"

import { LeaderLease, type LeadershipLost } from "../leadership/LeaderLease.ts"
import { retryDelay, untilKnown } from "../leadership/untilKnown.ts"
import { LeaseStore, type LeaseStoreError } from "../stores/LeaseStore.ts"
import { nodeOf } from "../strategies/lease/core/leaseContenderState.ts"
import { LeaderNote, makeOpenNote } from "./LeaderNote.ts"

/** Provides `LeaderNote` from the store that holds the lease. */
export const StoreNote = {
  /**
   * `name` as in the options of `LeaseElection`, default `leader`. A further note beside the same lease needs a `note`
   * of 1 to 60 lower-case letters. An invalid option is a defect (`OptionInvalid`).
   */
  layer: (
    options: { readonly name?: string; readonly note?: string | undefined } = {}
  ): Layer.Layer<LeaderNote, never, LeaseStore> =>
    Layer.effect(
      LeaderNote,
      Effect.flatMap(checkOptions("StoreNote", Options, options), ({ name = "leader", note = "" }) =>
        make(name, `text${note}`)
      )
    )
}

const Options = Schema.Struct({
  name: Schema.optionalKey(Schema.String),
  note: Schema.optionalKey(
    Schema.String.check(Schema.isPattern(/^[a-z]{1,60}$/, { message: "expected 1 to 60 lower-case letters" }))
  )
})

const make = Effect.fnUntraced(function* (name: string, note: string) {
  const store = yield* LeaseStore
  const { notes } = store
  const open = Effect.gen(function* () {
    const { check, token } = yield* LeaderLease
    /** A call that failed may have been done: whoever asks again finds out. */
    const ask = <A>(call: Effect.Effect<A, LeaseStoreError>): Effect.Effect<A, LeadershipLost> =>
      Effect.map(
        untilKnown(
          Effect.andThen(
            check,
            Effect.matchEager(call, { onFailure: () => undefined, onSuccess: (answer) => ({ answer }) })
          )
        ),
        ({ answer }) => answer
      )

    const by = yield* untilKnown(
      Effect.map(ask(store.read(name)), (lease) =>
        lease?.holder === undefined || lease.epoch !== token ? undefined : { holder: lease.holder, epoch: lease.epoch }
      )
    )
    const find = Effect.map(ask(notes.read(name, note)), (found) => found ?? { version: 0, text: "" })
    let known = yield* find

    const write = (text: string): Effect.Effect<void, LeadershipLost> =>
      Effect.gen(function* () {
        yield* ask(notes.write(name, note, { by, from: known.version, text }))
        known = yield* find
        // Refused: the lease is another's, which the next try finds out.
        if (known.text !== text) yield* Effect.delay(write(text), retryDelay)
      })
    return yield* makeOpenNote(nodeOf(by.holder), known.text, write)
  })
  return LeaderNote.of({ open })
})
