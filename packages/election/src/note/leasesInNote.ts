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
import { type Kept, LeaseStoreError, nothingKept, storeOver } from "../stores/LeaseStore.ts"
import { holdNote, writeTimeout } from "./holdNote.ts"
import type { LeaderNote } from "./LeaderNote.ts"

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

const pack = (entries: Entries): string => deflateRawSync(JSON.stringify(entries)).toString("base64")

const unpack = (text: string): Effect.Effect<Entries, ProtocolViolation> =>
  Effect.try({
    try: () => (text === "" ? {} : decodeEntries(inflateRawSync(Buffer.from(text, "base64")).toString())),
    catch: (cause) => new ProtocolViolation({ detail: `the leader's note holds no leases: ${String(cause)}` })
  })

const withEntry = Effect.fnUntraced(function* (entries: Entries, name: string, revision: Revision) {
  const nowMillis = yield* Clock.currentTimeMillis
  const all = { ...entries, [name]: { ...revision, changedAtMillis: nowMillis } }
  const whole = pack(all)
  if (whole.length <= bytesMax) return whole
  const inUse = Record.filter(all, ({ changedAtMillis }) => nowMillis - changedAtMillis < unusedMillis)
  const text = pack(inUse)
  if (text.length <= bytesMax) return text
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
  // Most requests only read, and find the text of the last request.
  let last: { readonly text: string; readonly entries: Entries } | undefined
  const here = Effect.fnUntraced(function* ({ name, wanted }: Request) {
    let before: Revision = { version: 0, value: nothingKept }
    yield* changeNote(
      Effect.fnUntraced(function* (text) {
        if (last?.text !== text) last = { text, entries: yield* unpack(text) }
        const { entries } = last
        before = (Object.hasOwn(entries, name) ? entries[name] : undefined) ?? before
        return wanted?.version === before.version + 1 ? yield* withEntry(entries, name, wanted) : text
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
