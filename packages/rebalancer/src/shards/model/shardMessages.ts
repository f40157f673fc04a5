/**
 * What nodes say to each other about shards, as it comes from outside: a message that does not fit is dropped and
 * counted.
 */
import { proofLengthMax } from "@coterie/election/internal/core/proofName"
import { NodeId, PeerCall } from "@coterie/membership"
import { type Effect, Metric, Schema } from "effect"

import { shardSetOptions } from "./ShardsOptions.ts"

const count = Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))
const positive = Schema.Int.check(Schema.isGreaterThan(0))
const integers = Schema.Array(Schema.Int)
const run = Schema.String.check(Schema.isPattern(/^[0-9a-z-]{1,64}$/))
const proof = Schema.String.check(Schema.isPattern(/^[0-9a-z-]+$/), Schema.isMaxLength(proofLengthMax))

const amounts = Schema.Array(Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0)))

const deaths = {
  suspects: Schema.optionalKey(Schema.Array(Schema.Tuple([count, positive, count, count, count, count]))),
  deaths: Schema.optionalKey(Schema.Array(Schema.Tuple([count, positive, count])))
}

const Report = Schema.Struct({
  usage: Schema.optionalKey(
    Schema.Struct({
      level: Schema.Literals(["idle", "working", "busy"]),
      hasRoom: Schema.Boolean,
      dimensions: Schema.Array(Schema.String),
      totals: amounts,
      shards: Schema.Array(
        Schema.Struct({
          shard: count,
          amounts,
          hotKey: Schema.optionalKey(Schema.Struct({ key: Schema.String, share: Schema.Finite }))
        })
      )
    })
  ),
  recentCalls: Schema.optionalKey(Schema.Struct({ handled: count, failed: count })),
  failingCount: count,
  failing: Schema.Array(Schema.Struct({ shard: count, failures: count, lastError: Schema.String })),
  copies: Schema.optionalKey(
    Schema.Struct({
      ages: integers,
      errors: Schema.Array(Schema.Struct({ shard: count, lastError: Schema.String }))
    })
  )
})

/** A host asks to keep its shards. */
const RenewalMessage = Schema.Struct({
  space: Schema.Struct({
    ...shardSetOptions,
    movesAtOnce: Schema.optionalKey(positive),
    expect: Schema.optionalKey(positive)
  }),
  run,
  proof: Schema.optionalKey(proof),
  sentAtMillis: Schema.Finite,
  term: count,
  termBy: Schema.String.check(Schema.isMaxLength(64)),
  heard: Schema.optionalKey(Schema.Struct({ sentAtMillis: Schema.Finite, version: count })),
  owned: integers,
  letGo: integers,
  ending: integers,
  table: Schema.Struct({ term: count, version: count }),
  capacity: Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0)),
  draining: Schema.Boolean,
  loads: Schema.optionalKey(
    Schema.Struct({ dimensions: Schema.Array(Schema.String), amounts: Schema.Array(Schema.Finite) })
  ),
  report: Schema.optionalKey(Report),
  zone: Schema.optionalKey(Schema.String),
  copies: Schema.optionalKey(
    Schema.Struct({
      standbys: count,
      warmUpMillis: Schema.Finite,
      states: Schema.String,
      roles: Schema.String
    })
  ),
  work: Schema.Struct({ starting: count, running: count, failing: integers }),
  uptimeMillis: Schema.optionalKey(Schema.Finite),
  rolloutMillis: Schema.optionalKey(Schema.Finite),
  ...deaths
})

const signature = { term: count, by: Schema.optionalKey(run) }
const reply = { ...signature, run, sentAtMillis: Schema.Finite }

/** The coordinator's answer to it; null from a node that does not coordinate. */
const AnswerMessage = Schema.NullOr(
  Schema.Union([
    Schema.TaggedStruct("Leases", {
      ...reply,
      leaseMillis: Schema.Finite,
      intervalMillis: Schema.Finite.check(Schema.isGreaterThan(0)),
      listing: Schema.optionalKey(Schema.Struct({ since: count, version: count, run: integers, stop: integers })),
      graceMillis: Schema.optionalKey(Schema.Finite),
      table: Schema.Struct({
        since: count,
        version: count,
        owners: Schema.Array(
          Schema.Struct({
            node: Schema.optionalKey(NodeId),
            token: count,
            shards: integers,
            readers: Schema.optionalKey(Schema.Array(NodeId))
          })
        )
      }),
      hasOthers: Schema.Boolean,
      isSettled: Schema.Boolean,
      isReady: Schema.Boolean,
      rolloutMillis: Schema.optionalKey(Schema.Finite),
      ...deaths,
      more: Schema.Boolean,
      roles: Schema.optionalKey(Schema.String)
    }),
    Schema.TaggedStruct("Refusal", {
      ...reply,
      reason: Schema.TaggedStruct("OtherCount", { shards: count, expected: count })
    })
  ])
)

/** A renewal that takes longer than this has been followed by others. */
const timeout = "2 seconds"

/** A host renews its leases with the coordinator. */
export const renewCall = PeerCall.make({
  name: "shards.renew",
  request: RenewalMessage,
  reply: AnswerMessage,
  timeout
})

/** The coordinator wants a renewal at once. */
export const askCall = PeerCall.make({ name: "shards.ask", request: Schema.Struct(signature), timeout })

/** A witness reports runs that have ended. The reply is false from a node that does not coordinate. */
export const endedCall = PeerCall.make({
  name: "shards.ended",
  request: Schema.Struct({
    deaths: Schema.Array(Schema.Struct({ proof, isBeforeStart: Schema.Boolean, wasSettled: Schema.Boolean })),
    stopped: Schema.Array(run)
  }),
  reply: Schema.Boolean,
  timeout
})

const dropped = Metric.counter("shards_messages_dropped_total", {
  description: "Messages about shards that were dropped, by reason",
  incremental: true
})

export const countDropped = (reason: string): Effect.Effect<void> =>
  Metric.update(Metric.withAttributes(dropped, { reason }), 1)
