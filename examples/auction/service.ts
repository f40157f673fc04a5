/** An auction house. Each auction is an entity, which its alarm closes. A late bid extends the auction. */
import { leaderTask } from "@coterie/election"
import { scheduledJob } from "@coterie/election/ScheduledJobs"
import { EntityState, ShardKind } from "@coterie/rebalancer"
import { Clock, Effect, Layer, Schedule, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { SqlClient } from "effect/sql"

class Refused extends Schema.TaggedError<Refused>()("Refused", { reason: Schema.String }) {}

/** `endsAt` is in ms since 1970. */
export const Offer = Schema.Struct({ endsAt: Schema.Finite })
export const Bid = Schema.Struct({ bidder: Schema.String, price: Schema.Int })

const Lot = Schema.Struct({
  ...Offer.fields,
  stage: Schema.Literals(["unknown", "open", "closed"]),
  best: Schema.optionalKey(Bid)
})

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

const auction = Effect.fn(function* (id: string) {
  const sql = yield* SqlClient.SqlClient
  const state = yield* EntityState.open(Lot, { stage: "unknown", endsAt: 0 })
  return Auctions.of({
    Create: ({ endsAt }) =>
      state.update((lot) => (lot.stage === "unknown" ? { stage: "open", endsAt } : lot)),
    Bid: Effect.fn(function* (bid) {
      const { best, endsAt, stage } = state.current
      const now = yield* Clock.currentTimeMillis
      if (bid.bidder === best?.bidder && bid.price === best.price) return // a repeat
      // The alarm may still be waiting for its turn.
      if (stage !== "open" || now >= endsAt) return yield* new Refused({ reason: "it is not open" })
      if (bid.price <= (best?.price ?? 0)) return yield* new Refused({ reason: "bid more" })
      yield* state.update((lot) => ({ ...lot, best: bid, endsAt: Math.max(endsAt, now + extensionMillis) }))
    }),
    Watch: () => Stream.takeUntil(state.changes, ({ stage }) => stage !== "open"),
    alarmAt: () => (state.current.stage === "open" ? state.current.endsAt : undefined),
    // One transaction closes the auction and writes its invoice.
    alarm: Effect.fn(function* () {
      const { best } = yield* state.updateAndGet((lot) => ({ ...lot, stage: "closed" }))
      if (best !== undefined) yield* sql`INSERT INTO invoices VALUES(${id}, ${best.bidder}, ${best.price})`
    }, sql.withTransaction)
  })
})

const createTables = SqlClient.SqlClient.use((sql) =>
  sql.batch([
    sql`SELECT 1 FROM pg_advisory_xact_lock(1)`,
    sql`CREATE TABLE IF NOT EXISTS invoices(
      lot text PRIMARY KEY, buyer text NOT NULL, price integer NOT NULL, sent boolean NOT NULL DEFAULT false)`,
    sql`CREATE TABLE IF NOT EXISTS reports(at timestamptz NOT NULL DEFAULT now(), sales bigint NOT NULL)`
  ])
)
const sendInvoices = SqlClient.SqlClient.use((sql) =>
  Effect.repeat(sql`UPDATE invoices SET sent = true WHERE NOT sent`, Schedule.spaced("1 second"))
)
const report = SqlClient.SqlClient.use(
  (sql) => sql`INSERT INTO reports(sales) SELECT coalesce(sum(price), 0) FROM invoices`
)

export const worker = Layer.merge(
  leaderTask(sendInvoices),
  scheduledJob({ name: "report", cron: "*/10 * * * * *" }, report)
).pipe(
  Layer.provideMerge(Auctions.layer({ run: () => Auctions.entities(auction) })),
  Layer.provide(Layer.effectDiscard(createTables))
)

/** It owns no shards, and leaves the lead to a worker. */
export const web = Auctions.layer({})
