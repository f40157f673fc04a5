/**
 * A `LeaseStore` in the leader's note, for a cluster that has an election but no store of its own.
 *
 * The leader keeps one value for each name, and only compares and sets it. So any node can hold a lease, and keeps it
 * through a change of leader, if that takes less time than the lease has left.
 */
import { deflateRawSync, inflateRawSync } from "node:zlib"

import { PeerCall, PeerCalls } from "@coterie/membership"
import { Clock, Effect, Record, Schema } from "effect"

import { ProtocolViolation, Unavailable } from "../ConsensusGroups.ts"
import { Election } from "../Election.ts"
import { askLeader, NoLeader } from "../leadership/askLeader.ts"
import { holdNote, writeTimeout } from "../note/holdNote.ts"
import type { LeaderNote } from "../note/LeaderNote.ts"
import { type Kept, LeaseStoreError, nothingKept, storeOver } from "../stores/LeaseStore.ts"
import { withoutEarlierRuns } from "./jobNotes.ts"

/** A later version may only add fields that are safe to lose. */
const Value = Schema.Struct({
  lease: Schema.optional(
    Schema.Struct({
      holder: Schema.optional(Schema.String),
      epoch: Schema.Int,
      seq: Schema.Int,
      ttlMillis: Schema.Finite
    })
  ),
  notes: Schema.Record(Schema.String, Schema.Struct({ version: Schema.Int, text: Schema.String }))
})

const Revision = Schema.Struct({ version: Schema.Natural, value: Value })
type Revision = typeof Revision.Type

const Entries = Schema.Record(Schema.String, Schema.Struct({ ...Revision.fields, changedAtMillis: Schema.Finite }))
type Entries = typeof Entries.Type

const decodeEntries = Schema.decodeUnknownSync(Schema.fromJsonString(Entries))

/** The limit of a note. It holds about 20 jobs as JSON, and four times as many when that is compressed. */
const bytesMax = 32_768

/** A full note forgets the names that have not changed for this long, such as those of removed jobs. */
const unusedMillis = 32 * 86_400_000

const unpack = (text: string): Effect.Effect<Entries, ProtocolViolation> =>
  Effect.try({
    try: () => (text === "" ? {} : decodeEntries(inflateRawSync(Buffer.from(text, "base64")).toString())),
    catch: (cause) => new ProtocolViolation({ detail: `the leader's note holds no leases: ${String(cause)}` })
  })

/** A note's text with what it holds. */
interface Packed {
  readonly text: string
  readonly entries: Entries
}

const packIfFits = (entries: Entries): Packed | undefined => {
  const text = deflateRawSync(JSON.stringify(entries)).toString("base64")
  return text.length <= bytesMax ? { text, entries } : undefined
}

/**
 * A full note refuses even a renewal, and so stops every job. It first drops the jobs' earlier runs, whose errors can
 * take most of its room.
 */
const withEntry = Effect.fnUntraced(function* (entries: Entries, name: string, revision: Revision) {
  const nowMillis = yield* Clock.currentTimeMillis
  const all = { ...entries, [name]: { ...revision, changedAtMillis: nowMillis } }
  const whole = packIfFits(all)
  if (whole !== undefined) return whole
  const brief = Record.map(all, (entry) => ({
    ...entry,
    value: { ...entry.value, notes: withoutEarlierRuns(entry.value.notes) }
  }))
  const inUse = Record.filter(brief, ({ changedAtMillis }) => nowMillis - changedAtMillis < unusedMillis)
  const smaller = packIfFits(brief) ?? packIfFits(inUse)
  if (smaller !== undefined) return smaller
  const detail = `the leader's note is full with ${Record.size(inUse)} leases; keep some of them in a store of their own`
  return yield* new Unavailable({ detail })
})

/** Stores `wanted` if it is the next revision. The reply is what the leader held before. */
const call = PeerCall.make({
  name: "leader.leases",
  request: Schema.Struct({ name: Schema.String, wanted: Schema.optionalKey(Revision) }),
  reply: Revision,
  error: Schema.Union([NoLeader, Unavailable, ProtocolViolation]),
  timeout: writeTimeout
})

interface Request {
  readonly name: string
  readonly wanted?: Revision
}

const keptOf = ({ value: { lease, notes } }: Revision): Kept => ({
  notes,
  lease: lease && { ...lease, holder: lease.holder }
})

/** Takes part until the scope closes. Every node that may lead must run it, with a note that nothing else uses. */
export const leasesInNote = Effect.fnUntraced(function* (note: LeaderNote["Service"]) {
  const election = yield* Election
  const calls = yield* PeerCalls
  const changeNote = yield* holdNote(note, () => Effect.void)
  // A request usually finds the text that the last request has left.
  let last: Packed | undefined
  const here = Effect.fnUntraced(function* ({ name, wanted }: Request) {
    let before: Revision = { version: 0, value: nothingKept }
    yield* changeNote(
      Effect.fnUntraced(function* (text) {
        if (last?.text !== text) last = { text, entries: yield* unpack(text) }
        const { entries } = last
        before = (Object.hasOwn(entries, name) ? entries[name] : undefined) ?? before
        if (wanted?.version === before.version + 1) last = yield* withEntry(entries, name, wanted)
        return last.text
      })
    )
    return before
  })
  yield* call.serve(calls, here)

  const system = "the leader's note"
  const askOnce = askLeader(call, { election, calls, here })
  const ask = (request: Request, operation: LeaseStoreError["operation"]) =>
    Effect.mapError(askOnce(request), (error) => {
      const reason = error._tag === "NoLeader" ? new Unavailable({ detail: error.detail }) : error
      return new LeaseStoreError({ store: system, operation, reason })
    })
  return storeOver(system, {
    read: (name, operation) => Effect.map(ask({ name }, operation), keptOf),
    change: Effect.fnUntraced(function* (name, next, operation) {
      for (let base = yield* ask({ name }, operation); ;) {
        const value = next(keptOf(base))
        if (value === undefined) return false
        const before = yield* ask({ name, wanted: { version: base.version + 1, value } }, operation)
        if (before.version === base.version) return true
        base = before
      }
    })
  })
})
