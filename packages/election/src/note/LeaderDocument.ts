/**
 * A small document that every node reads locally, and that any node changes through the leader.
 *
 * The leader stores the value and its version in its note, and only then spreads them as a `VersionedDocument`. So a
 * new leader continues from the last confirmed change, even if that change never reached its own copy.
 */
import { DocumentInvalid, DocumentTooLarge, PeerCall, PeerCalls, VersionedDocument } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { OptionInvalid, refuseUnknown } from "@coterie/membership/internal/options"
import { Effect, Equal, Latch, Predicate, Schedule, Schema, SchemaParser, SchemaTransformation, Stream } from "effect"

import { Election } from "../Election.ts"
import { askLeader, NoLeader } from "../leadership/askLeader.ts"
import { closeEmptyStructs } from "./closeEmptyStructs.ts"
import { holdNote, writeTimeout } from "./holdNote.ts"
import { keepUnknownFields } from "./keepUnknownFields.ts"
import { LeaderNote } from "./LeaderNote.ts"
import { lostField } from "./lostField.ts"

/** Holds this node's copy of a document that only the leader writes. */
export interface LeaderDocument<A> {
  /**
   * This node's copy, which may be a few seconds old. After a start, it waits until another node has sent the value, or
   * the leader has confirmed that none is stored. A stored value that does not fit the schema is then a defect
   * (`DocumentInvalid`).
   */
  readonly current: Effect.Effect<A>
  /** The values that this node adopts from now on; a slow reader loses the oldest. */
  readonly changes: Stream.Stream<A>
  /**
   * Replaces the leader's value with the result of `change`, and returns it once it is stored. If another change comes
   * first, `change` runs again on the new value. Fields that the schema does not know are kept. It waits up to 10 s for
   * a leader, and 20 s in all. After `NoLeader`, the change may or may not have been stored.
   */
  readonly update: (change: (value: A) => A) => Effect.Effect<A, NoLeader | DocumentInvalid | DocumentTooLarge>
}

/** Options of a `LeaderDocument`. Give all nodes the same options. */
export interface LeaderDocumentOptions<A> {
  /** The name of the document: 1 to 54 lower-case letters, digits and `._:-`. */
  readonly name: string
  /** Encodes and checks the value, which has at most 32,000 bytes as JSON. */
  readonly schema: Schema.Codec<A, unknown>
  /** The value until the first change. */
  readonly initial: A
}

/** A value with the JSON that it was decoded from. Nodes store and forward that JSON, so they lose no unknown field. */
interface Content<A> {
  readonly decoded: A
  readonly json: Schema.Json
}

interface Revision<A> {
  readonly value: Content<A>
  readonly version: number
}

/** Leaves room for the name and the version in a note. */
const bytesMax = 32_000

const updateTimeout = "20 seconds"

const contentOf = <A>(codec: Schema.Codec<A, Schema.Json>): Schema.Codec<Content<A>, Schema.Json> =>
  Schema.Json.pipe(
    Schema.decodeTo(
      Schema.declare((input): input is Content<A> => Predicate.hasProperty(input, "json")),
      SchemaTransformation.transformEffect<Content<A>, Schema.Json>({
        decode: (json) => Effect.map(SchemaParser.decodeEffect(codec)(json), (decoded) => ({ decoded, json })),
        encode: ({ json }) => Effect.succeed(json)
      })
    )
  )

/**
 * Returns an effect that waits until the copy stands for the stored value. A copy at version 0 is `initial`, which only
 * the leader can confirm: `fetch` adopts its value.
 */
const awaitStored = Effect.fnUntraced(function* <A>(
  name: string,
  copy: VersionedDocument<A>,
  fetch: Effect.Effect<void, NoLeader | DocumentInvalid | DocumentTooLarge>
) {
  const answered = yield* Latch.make()
  let problem: DocumentInvalid | DocumentTooLarge | undefined
  const settle = (found?: typeof problem) => Effect.suspend(() => ((problem = found), answered.open))
  const waiting = "reads of the document are waiting, because no leader has told this node its value"
  const fetched = fetch.pipe(
    Effect.tapError((error) =>
      error._tag === "NoLeader"
        ? Effect.logWarning(waiting, { document: name, reason: error.message }).pipe(logSeldom(`document ${name}`))
        : settle(error)
    ),
    Effect.retry(Schedule.spaced("1 second"))
  )
  yield* Effect.raceFirst(Stream.runHead(copy.changes), fetched).pipe(
    Effect.andThen(settle()),
    keepRunning("document"),
    Effect.forkScoped({ startImmediately: true })
  )
  return Effect.flatMap(copy.current, ({ version }) =>
    version > 0 ? Effect.void : Effect.flatMap(answered.await, () => (problem ? Effect.die(problem) : Effect.void))
  )
})

const make = Effect.fnUntraced(function* <A>(options: LeaderDocumentOptions<A>) {
  yield* refuseUnknown("LeaderDocument", ["name", "schema", "initial"], options)
  const { initial, name, schema } = options
  const election = yield* Election
  if (!election.termsFence) {
    const detail = "needs an election with fencing tokens, LeasedQuorumElection or LeaseElection"
    return yield* Effect.die(new OptionInvalid({ of: "LeaderDocument", option: "Election", detail }))
  }
  const calls = yield* PeerCalls
  const invalid = (what: string) =>
    Effect.mapError(
      ({ message }: Schema.SchemaError) => new DocumentInvalid({ document: name, detail: `${what}: ${message}` })
    )
  const misfit = invalid("the value does not fit the schema")
  const codec = Schema.toCodecJson(schema)
  const toJson = (value: A) => misfit(Schema.encodeEffect(codec)(value))
  const Content = contentOf(codec)
  const first = { value: { decoded: initial, json: yield* toJson(initial) }, version: 0 }
  const copy = yield* VersionedDocument.make({ name, schema: Content, bytesMax, initial: first })
  const adopt = ({ value, version }: Revision<A>) =>
    Effect.catchTag(copy.replace(value, version), "VersionNotNewer", () => Effect.void)

  const Revision = Schema.Struct({ value: Content, version: Schema.Natural })
  // The name keeps a document from overwriting a note that holds something else.
  const Stored = Schema.fromJsonString(
    Schema.toCodecJson(Schema.Struct({ document: Schema.Literal(name), ...Revision.fields }))
  )
  const encode = (revision: Revision<A>) => misfit(Schema.encodeEffect(Stored)({ document: name, ...revision }))
  /** The copy is newer only if the note was lost. Versions must go on rising then, or no node would adopt them. */
  const latest = Effect.fnUntraced(function* (text: string): Effect.fn.Return<Revision<A>, DocumentInvalid> {
    const own = yield* copy.current
    if (text === "") return own
    const stored = yield* Schema.decodeEffect(Stored)(text).pipe(
      invalid("the leader's note holds another document, or a value that does not fit the schema")
    )
    return stored.version >= own.version ? stored : own
  })

  const given = yield* LeaderNote
  const note = yield* given.named?.(name) ?? Effect.succeed(given)
  const changeNote = yield* holdNote(note, (text) =>
    Effect.flatMap(latest(text), adopt).pipe(Effect.catch(({ message }) => Effect.logError(message)))
  )
  /** Stores the wanted revision if it is the next one. Returns what the leader held before. */
  const here = Effect.fnUntraced(function* (wanted: Revision<A> | null) {
    let before: Revision<A> = yield* copy.current
    yield* changeNote(
      Effect.fnUntraced(function* (text) {
        before = yield* latest(text)
        return wanted?.version === before.version + 1 ? yield* encode(wanted) : text
      })
    )
    return before
  })
  const call = PeerCall.make({
    name: `leader:${name}`,
    request: Schema.NullOr(Revision),
    reply: Revision,
    error: Schema.Union([NoLeader, DocumentInvalid]),
    timeout: writeTimeout
  })
  yield* call.serve(calls, here, ({ message }) => Effect.fail(new DocumentInvalid({ document: name, detail: message })))
  const read = askLeader(call, { election, calls, here, patience: "10 seconds" })(null)
  // Never repeated: after a lost response, a repeat could not tell its own change from another node's.
  const write = askLeader(call, { election, calls, here })

  const whenKnown = yield* awaitStored(name, copy, Effect.flatMap(read, adopt))

  const closed = closeEmptyStructs(codec)
  const roundTrip = (json: Schema.Json) =>
    misfit(Effect.flatMap(Schema.decodeEffect(closed)(json), Schema.encodeEffect(closed)))
  /** A schema can transform a value in any way, so only decoding shows that the kept fields leave the result as it is. */
  const readAlike = (one: Schema.Json, other: Schema.Json) =>
    Effect.zipWith(roundTrip(one), roundTrip(other), Equal.equals).pipe(Effect.orElseSucceed(() => false))
  const applyChange = Effect.fnUntraced(function* ({ decoded, json: stored }: Content<A>, change: (value: A) => A) {
    const known = yield* Effect.orElseSucceed(roundTrip(stored), () => stored)
    const changed = yield* toJson(change(decoded))
    const merged = keepUnknownFields(Schema.toEncoded(closed).ast, { stored, known, changed })
    const isFaithful = Equal.equals(merged, changed) || (yield* readAlike(merged, changed))
    const json = isFaithful ? merged : changed
    const lost = yield* lostField(roundTrip, { stored, known, next: json })
    if (lost !== undefined) {
      const detail = `the update would lose the field ${JSON.stringify(lost)}, which this node's schema does not know; run it on a node whose schema has that field`
      return yield* new DocumentInvalid({ document: name, detail })
    }
    const bytes = Buffer.byteLength(JSON.stringify(json))
    if (bytes > bytesMax) return yield* new DocumentTooLarge({ document: name, bytes, bytesMax })
    // Decoded from the text, so that this node holds the same value as the others.
    return yield* misfit(Schema.decodeEffect(Schema.fromJsonString(Content))(JSON.stringify(json)))
  })
  const starved = `other changes of the document ${name} kept coming first for ${updateTimeout}`
  const update = Effect.fn("LeaderDocument.update")(
    function* (change: (value: A) => A) {
      let base = yield* read
      for (;;) {
        const wanted = { value: yield* applyChange(base.value, change), version: base.version + 1 }
        const before = yield* write(wanted)
        if (before.version === base.version) return yield* Effect.as(adopt(wanted), wanted.value.decoded)
        base = before
      }
    },
    Effect.timeoutOrElse({ duration: updateTimeout, orElse: () => Effect.fail(new NoLeader({ detail: starved })) })
  )
  const document: LeaderDocument<A> = {
    current: Effect.map(Effect.andThen(whenKnown, copy.current), ({ value }) => value.decoded),
    changes: Stream.map(copy.changes, ({ value }) => value.decoded),
    update
  }
  return document
})

/** Keeps a small document that only the leader writes, and that any node can change through the leader. */
export const LeaderDocument = {
  /**
   * Takes part until the scope closes; every node must run it. It needs a `LeaderNote` that nothing else uses, except
   * in an agent, which keeps a note for each name. Fails if `initial` does not fit the schema or the size limit. An
   * election without fencing tokens is a defect (`OptionInvalid`).
   */
  make
} as const
