/** An auction house. Each auction is an entity, which its alarm closes. A late bid extends the auction. */
import { leaderTask } from "@coterie/election"
import { scheduledJob } from "@coterie/election/ScheduledJobs"
import { ShardKind } from "@coterie/rebalancer"
import { Clock, Effect, Layer, Schedule, Schema, Stream, SubscriptionRef } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { Lot, Lots } from "./Lots.ts"

class Refused extends Schema.TaggedError<Refused>()("Refused", { reason: Schema.String }) {}

export const Offer = Schema.Struct({ endsAt: Schema.Finite })
export const Bid = Schema.Struct({ bidder: Schema.String, price: Schema.Int })

export const Auctions = ShardKind.make({
  name: "auctions",
  shards: 20,
  rpcs: RpcGroup.make(
    Rpc.make("Create", { payload: Offer }),
    Rpc.make("Bid", { payload: Bid, error: Refused }),
    Rpc.make("Watch", { success: Lot, stream: true })
  )
})

const extensionMillis = 2000

const unknown: Lot = { version: 0, price: 0, bidder: null, endsAt: 0, isClosed: true }

const auction = Effect.fn(function* (id: string) {
  const lots = yield* Lots
  const lot = yield* SubscriptionRef.make((yield* lots.load(id)) ?? unknown)
  const current = () => SubscriptionRef.getUnsafe(lot)
  const save = Effect.fn(function* (change: Partial<Lot>) {
    const next = { ...current(), ...change, version: current().version + 1 }
    yield* lots.save(id, next)
    yield* SubscriptionRef.set(lot, next)
  })
  return Auctions.of({
    Create: ({ endsAt }) => (current().version === 0 ? save({ endsAt, isClosed: false }) : Effect.void),
    Bid: Effect.fn(function* ({ bidder, price }) {
      const before = current()
      const now = yield* Clock.currentTimeMillis
      if (bidder === before.bidder && price === before.price) return // a repeat
      // The alarm may still be waiting for its turn.
      if (before.isClosed || now >= before.endsAt) return yield* new Refused({ reason: "it is not open" })
      if (price <= before.price) return yield* new Refused({ reason: `bid more than ${before.price}` })
      yield* save({ bidder, price, endsAt: Math.max(before.endsAt, now + extensionMillis) })
    }),
    Watch: () => Stream.takeUntil(SubscriptionRef.changes(lot), ({ isClosed }) => isClosed),
    alarmAt: () => (current().isClosed ? undefined : current().endsAt),
    alarm: () => save({ isClosed: true })
  })
})

const run = Effect.fn(function* () {
  const lots = yield* Lots
  yield* lots.claim
  yield* Auctions.entities(auction, { alarms: lots.deadlines })
})

const invoice = Lots.use((lots) => Effect.repeat(lots.invoice, Schedule.spaced("1 second")))
const report = Lots.use((lots) => lots.report)

export const worker = Layer.provideMerge(
  Layer.merge(leaderTask(invoice), scheduledJob({ name: "report", cron: "*/10 * * * * *" }, report)),
  Auctions.layer({ run })
)

/** It owns no shards, and leaves the lead to a worker. */
export const web = Auctions.layer({})
