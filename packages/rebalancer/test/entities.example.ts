/** What the types of entities accept and refuse. `packages:try` compiles this file against the packed types. */
// @effect-diagnostics missingEffectContext:off missingEffectError:off missingLayerContext:off
import {
  EntityState,
  EntityStore,
  type ShardCallFailed,
  ShardKind,
  ShardLease,
  type ShardsOf
} from "@coterie/rebalancer"
import { Console, Context, Effect, Layer, Schema, Stream, SubscriptionRef } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

class Insufficient extends Schema.TaggedError<Insufficient>()("Insufficient", {}) {}

class Ledger extends Context.Service<
  Ledger,
  {
    readonly fence: (lease: ShardLease["Service"]) => Effect.Effect<void>
    readonly load: (id: string) => Effect.Effect<number>
    readonly save: (id: string, balance: number, lease: ShardLease["Service"]) => Effect.Effect<void>
  }
>()("example/Ledger") {}

const AccountRpcs = RpcGroup.make(
  Rpc.make("Balance", { success: Schema.Int }),
  Rpc.make("Withdraw", { payload: { amount: Schema.Int }, success: Schema.Int, error: Insufficient }),
  Rpc.make("Watch", { success: Schema.Int, stream: true })
)

const Accounts = ShardKind.make({ name: "accounts", shards: 30, rpcs: AccountRpcs })

const account = Effect.fn(function* (id: string) {
  const ledger = yield* Ledger
  const lease = yield* ShardLease
  const balance = yield* SubscriptionRef.make(yield* ledger.load(id))
  return Accounts.of({
    Balance: () => SubscriptionRef.get(balance),
    Withdraw: Effect.fn(function* ({ amount }) {
      const left = (yield* SubscriptionRef.get(balance)) - amount
      if (left < 0) return yield* new Insufficient()
      yield* ledger.save(id, left, lease)
      yield* SubscriptionRef.set(balance, left)
      return left
    }),
    Watch: () => SubscriptionRef.changes(balance)
  })
})

const run = Effect.fn(function* () {
  yield* (yield* Ledger).fence(yield* ShardLease)
  yield* Accounts.entities(account, { idle: "1 minute" })
})
const accounts: Layer.Layer<ShardsOf<"accounts">, never, Ledger> = Accounts.layerLocal({ run })

const withdraw: Effect.Effect<number, Insufficient | ShardCallFailed, ShardsOf<"accounts">> = Accounts.client("ann", {
  timeout: "20 seconds"
}).Withdraw({ amount: 5 })

const ann = Accounts.client("ann")
const watch: Stream.Stream<number, ShardCallFailed, ShardsOf<"accounts">> = ann.Watch()

const fine = { Balance: () => Effect.succeed(0), Withdraw: () => Effect.succeed(0), Watch: () => Stream.make(0) }
const withBalance = <R>(Balance: () => Effect.Effect<number, ShardCallFailed, R>) =>
  Accounts.layerLocal({ run: () => Accounts.entities(() => Effect.succeed(Accounts.of({ ...fine, Balance }))) })
const start = (layer: Layer.Layer<ShardsOf<"accounts">>) => layer
const alarm = { alarmAt: () => new Date(), alarm: () => Effect.void }
const alarms = (until: Date) => Effect.succeed([{ key: "ann", at: until }])
const withAlarm = <R>(ring: Effect.Effect<unknown, never, R>) =>
  Accounts.layerLocal({
    run: () =>
      Accounts.entities(() => Effect.succeed(Accounts.of({ ...fine, ...alarm, alarm: () => ring })), { alarms })
  })
const stored = () => Effect.as(EntityState.open(Schema.Int, 0), Accounts.of({ ...fine, ...alarm }))
const withState = Accounts.layerLocal({ run: () => Accounts.entities(stored, { idle: "1 minute" }) })
declare const NeedsLedger: Schema.Codec<string, string, Ledger>

const neverRun = () => [
  watch,
  Accounts.layer({ run }),
  ann.Watch(undefined, { timeout: "1 minute", onReopen: Effect.void }),
  Accounts.useSync(({ client }): Effect.Effect<number, ShardCallFailed> => client("ann").Balance()),
  Accounts.of({ ...fine, Watch: (_, { last = 0, resume }) => Stream.make(resume(last) + 1) }),
  start(withBalance(() => ann.Balance())),
  start(withBalance(() => Effect.as(Effect.scope, 0))),
  // @ts-expect-error -- a handler needs the Ledger
  start(withBalance(() => Ledger.use((ledger) => ledger.load("ann")))),
  // @ts-expect-error -- the build needs the Ledger
  start(accounts),
  start(withAlarm(Effect.void)),
  // @ts-expect-error -- the alarm needs the Ledger
  start(withAlarm(Ledger.use((ledger) => ledger.load("ann")))),
  start(Layer.provide(withState, EntityStore.layerMemory)),
  // @ts-expect-error -- stored state needs its store
  start(withState),
  // @ts-expect-error -- stored state outside of an entity
  start(Layer.provide(Accounts.layerLocal({ run: stored }), EntityStore.layerMemory)),
  Accounts.entities((_key) => Effect.succeed({ ...fine, ...alarm }), { alarms: (until) => alarms(until) }),
  // @ts-expect-error -- a misspelt option
  Accounts.entities(stored, { idle: 5, idel: 5 }),
  // @ts-expect-error -- an alarm with neither stored state nor a loader
  Accounts.entities((_key) => Effect.succeed(Accounts.of({ ...fine, ...alarm })), { idle: 5 }),
  // @ts-expect-error -- the same, without options
  Accounts.entities(() => Effect.succeed(Accounts.of({ ...fine, ...alarm }))),
  // @ts-expect-error -- the option without an alarm
  Accounts.entities(() => Effect.succeed(Accounts.of(fine)), { alarms }),
  // @ts-expect-error -- half an alarm
  Accounts.entities(() => Effect.succeed(Accounts.of({ ...fine, alarm: alarm.alarm })), { alarms }),
  // @ts-expect-error -- a deadline that is no time
  Accounts.of({ ...fine, ...alarm, alarmAt: () => "tomorrow" }),
  // @ts-expect-error -- a wrong payload
  ann.Withdraw({ amount: "5" }),
  // @ts-expect-error -- no payload
  ann.Withdraw(),
  // @ts-expect-error -- no such method
  ann.Deposit,
  // @ts-expect-error -- a missing handler
  Accounts.of({ Balance: fine.Balance, Watch: fine.Watch }),
  // @ts-expect-error -- a missing handler, without `of`
  Accounts.entities(() => Effect.succeed({ Balance: fine.Balance })),
  // @ts-expect-error -- the error of another method
  Accounts.of({ ...fine, Balance: () => Effect.fail(new Insufficient()) }),
  // @ts-expect-error -- an undeclared error of a stream
  Accounts.of({ ...fine, Watch: () => Stream.fail(new Insufficient()) }),
  // @ts-expect-error -- a wrong reply
  Accounts.of({ ...fine, Balance: () => Effect.succeed("5") }),
  // @ts-expect-error -- a promise
  Accounts.of({ ...fine, Balance: () => Promise.resolve(5) }),
  // @ts-expect-error -- a stream for a call
  Accounts.of({ ...fine, Balance: fine.Watch }),
  // @ts-expect-error -- a schema that needs a service
  ShardKind.make({ name: "needy", shards: 1, rpcs: RpcGroup.make(Rpc.make("Get", { success: NeedsLedger })) }),
  // @ts-expect-error -- a request beside rpcs
  ShardKind.make({ name: "both", shards: 1, rpcs: AccountRpcs, request: Schema.String }),
  // @ts-expect-error -- entities outside of run
  Effect.runPromise(Effect.scoped(Accounts.entities(() => Effect.succeed(fine))))
]

const ledger = Layer.succeed(Ledger, {
  fence: () => Effect.void,
  load: () => Effect.succeed(8),
  save: () => Effect.void
})
const left = await Effect.runPromise(Effect.provide(withdraw, Layer.provide(accounts, ledger)))
Effect.runSync(Console.log(`ann has ${left} left; ${neverRun.name} holds what the types refuse`))
