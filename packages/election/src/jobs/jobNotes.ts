/**
 * The two notes beside a lease that jobs use: `jobs` has the last tick of each job, and `outcomes` says how the last
 * runs ended.
 */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect, Option, Schema } from "effect"

import { type Holder, type Kept, LeaseStore, type LeaseStoreError } from "../stores/LeaseStore.ts"
import type { Runs } from "./core/runs.ts"
import type { Tick } from "./core/ticks.ts"

/**
 * A process replaces this note if it cannot read it, and drops fields that it does not know. So a new field must be
 * optional, and safe to lose.
 */
const TicksNote = Schema.Struct({
  version: Schema.Literal(1),
  ticks: Schema.Array(
    Schema.Struct({
      job: Schema.String,
      atMillis: Schema.Int,
      periodMillis: Schema.Int,
      id: Schema.String,
      earlyMillis: Schema.optionalKey(Schema.Int)
    })
  )
})

const Run = Schema.Struct({
  id: Schema.String,
  atMillis: Schema.Int,
  periodMillis: Schema.optionalKey(Schema.Int),
  endedAtMillis: Schema.Int,
  durationMillis: Schema.Int,
  outcome: Schema.Literals(["succeeded", "failed", "interrupted"]),
  error: Schema.optionalKey(Schema.String)
})

const OutcomesNote = Schema.Struct({
  version: Schema.Literal(1),
  recent: Schema.Array(Run),
  lastSuccess: Schema.optionalKey(Run)
})

/** A note as it was read. */
export type Opened<A> = A & {
  /** The note is there but cannot be decoded, so it counts as empty. */
  readonly isUnreadable: boolean
  /** False if the note has changed since, or `by` does not hold the lease. */
  readonly replace: (next: A, by: Holder) => Effect.Effect<boolean, LeaseStoreError>
}

const reader = <A extends object>(note: string, json: Schema.Codec<A, string>, empty: A) => {
  const decode = Schema.decodeEffect(json)
  const encode = Schema.encodeEffect(json)
  const unreadable = (name: string) =>
    Effect.logWarning("the record of scheduled jobs cannot be read, and will be replaced", { name, note }).pipe(
      logSeldom(`note unreadable: ${name} ${note}`),
      Effect.as(empty)
    )
  return Effect.fnUntraced(function* (name: string): Effect.fn.Return<Opened<A>, LeaseStoreError, LeaseStore> {
    const { notes } = yield* LeaseStore
    const found = yield* notes.read(name, note)
    const value = found === undefined ? empty : yield* decode(found.text).pipe(Effect.catch(() => unreadable(name)))
    const replace = (next: A, by: Holder) =>
      Effect.flatMap(Effect.orDie(encode({ ...next, version: 1 })), (text) =>
        notes.write(name, note, { by, from: found?.version ?? 0, text })
      )
    return { ...value, isUnreadable: found !== undefined && value === empty, replace }
  })
}

/** The last tick of each job, as it was read. */
export type OpenedTicks = Opened<{ readonly ticks: ReadonlyArray<Tick> }>

/** Reads the last tick of each job beside the lease of this name. */
export const readTicks = reader<{ readonly ticks: ReadonlyArray<Tick> }>("jobs", Schema.fromJsonString(TicksNote), {
  ticks: []
})

const OutcomesText = Schema.fromJsonString(OutcomesNote)

/** Reads the last runs of the job whose lease has this name. */
export const readRuns = reader<Runs>("outcomes", OutcomesText, { recent: [] })

/** A job's notes with only the runs that its status shows. The version stays, so a holder's next write still succeeds. */
export const withoutEarlierRuns = (notes: Kept["notes"]): Kept["notes"] => {
  const { outcomes } = notes
  const runs = outcomes && Option.getOrUndefined(Schema.decodeOption(OutcomesText)(outcomes.text))
  if (outcomes === undefined || runs === undefined) return notes
  return { ...notes, outcomes: { ...outcomes, text: JSON.stringify({ ...runs, recent: runs.recent.slice(-1) }) } }
}
