/** Operators' overrides as the JSON text of the leader's note. Keys that this release does not know are preserved. */
import { Clock, Effect, Option, Schema } from "effect"

import { nothingDecided } from "./core/decided.ts"
import { Decided, DecisionRefused, DecisionsUnavailable } from "./Overrides.ts"

const Document = Schema.fromJsonString(Schema.Record(Schema.String, Schema.Json))
const decodeDocument = Schema.decodeUnknownEffect(Document)
const decodeOverrides = Schema.decodeUnknownEffect(Decided)

/** Maximum size of the leader's note. */
const bytesMax = 32_768

const parse = (text: string) => (text === "" ? Effect.succeed({}) : decodeDocument(text))

/** Parses the overrides. An empty text has none. */
export const readOverrides = (text: string): Effect.Effect<Decided, DecisionsUnavailable> =>
  parse(text).pipe(
    Effect.flatMap((document) => decodeOverrides({ ...nothingDecided, ...document })),
    Effect.mapError(unreadable)
  )

const unreadable = ({ message }: { readonly message: string }) =>
  new DecisionsUnavailable({ detail: `the leader's note cannot be read: ${message}` })

/**
 * How much is left of a pause. `untilMillis` only names the pause: it was read from the clock of the node that asked
 * for it.
 */
const PauseLeft = Schema.Struct({ untilMillis: Schema.Natural, leftMillis: Schema.Finite })
/** How much is left of a pause. */
export type PauseLeft = typeof PauseLeft.Type

const decodePauseLeft = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Struct({ pauseLeft: PauseLeft })))

/** What was left of the pause when this text was written; undefined without a pause, or when the text cannot be read. */
export const readPauseLeft = Effect.fnUntraced(function* (text: string) {
  const { paused } = yield* Effect.orElseSucceed(readOverrides(text), () => nothingDecided)
  if (paused === null) return undefined
  const { untilMillis } = paused
  const noted = Option.getOrUndefined(decodePauseLeft(text))?.pauseLeft
  // A pause that an earlier release has stored has only its wall-clock end.
  return noted?.untilMillis === untilMillis
    ? noted
    : { untilMillis, leftMillis: untilMillis - (yield* Clock.currentTimeMillis) }
})

/**
 * Writes the overrides into the text. Unknown keys are kept, and so is the remaining time of a pause unless `pauseLeft`
 * is given.
 *
 * If the text gets too long, the oldest entries of the record are dropped, so that an override can always be removed.
 * Fails with `DecisionRefused` when that is not enough.
 */
export const writeOverrides = Effect.fnUntraced(function* (
  text: string,
  decided: Decided,
  pauseLeft?: PauseLeft
): Effect.fn.Return<string, DecisionRefused> {
  const pause = decided.paused === null ? { pauseLeft: undefined } : pauseLeft && { pauseLeft }
  const next = JSON.stringify({ ...(yield* Effect.orDie(parse(text))), ...decided, ...pause })
  const bytes = Buffer.byteLength(next)
  if (bytes > bytesMax) {
    const [, ...newer] = decided.record
    if (decided.record.length > 0) return yield* writeOverrides(text, { ...decided, record: newer }, pauseLeft)
    const detail = `all decisions together may have ${bytesMax} bytes, and this would make them ${bytes}; remove some drains or pins first`
    return yield* new DecisionRefused({ detail })
  }
  return next
})

/** Intents are top-level keys, which a leader keeps even if it does not know them. */
const intentKey = (name: string) => `intent:${name}`

const readDocument = (text: string): Effect.Effect<Readonly<Record<string, Schema.Json>>, DecisionsUnavailable> =>
  Effect.mapError(parse(text), unreadable)

/** The stored intent of this name; null when there is none. */
export const readIntent = (text: string, name: string): Effect.Effect<Schema.Json, DecisionsUnavailable> =>
  Effect.map(readDocument(text), (document) => document[intentKey(name)] ?? null)

/**
 * The text with another intent of this name. Fails with `DecisionRefused` when it would be too long even without the
 * record.
 */
export const writeIntent = Effect.fnUntraced(function* (
  text: string,
  name: string,
  next: (intent: Schema.Json) => Schema.Json
) {
  const before = yield* readIntent(text, name)
  const after = next(before)
  if (after === before) return text
  const document = { ...(yield* readDocument(text)), [intentKey(name)]: after ?? undefined }
  return yield* writeOverrides(JSON.stringify(document), yield* readOverrides(text))
})

const decodeBatchIds = Schema.decodeUnknownOption(
  Schema.fromJsonString(Schema.Struct({ batchIds: Schema.Array(Schema.String) }))
)

/** Far more batches than operators store in the seconds for which one is sent again. */
const batchIdsMax = 32

/**
 * The ids of the latest batches, oldest first. By them a leader recognizes a batch that its predecessor stored but did
 * not confirm.
 */
export const readBatchIds = (text: string): ReadonlyArray<string> =>
  Option.getOrUndefined(decodeBatchIds(text))?.batchIds ?? []

/** The text with one more id of a batch. */
export const addBatchId = (text: string, id: string): Effect.Effect<string, DecisionsUnavailable> =>
  Effect.map(readDocument(text), (document) =>
    JSON.stringify({ ...document, batchIds: [...readBatchIds(text), id].slice(-batchIdsMax) })
  )
