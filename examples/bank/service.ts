/** Accounts, transfers between them, and a leader's task. */
import { leaderTask } from "@coterie/election"
import { ShardFence, ShardKind } from "@coterie/rebalancer"
import { Effect, Layer, Schedule, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { Amount, Ledger, Transfer } from "./Ledger.ts"

export class Insufficient extends Schema.TaggedError<Insufficient>()("Insufficient", {}) {}

export const Accounts = ShardKind.make({
  name: "accounts",
  shards: 30,
  rpcs: RpcGroup.make(
    Rpc.make("Balance", { success: Schema.Int }),
    Rpc.make("Deposit", { payload: { id: Schema.String, amount: Amount } }),
    Rpc.make("Withdraw", { payload: { id: Schema.String, amount: Amount }, error: Insufficient })
  )
})

export const Transfers = ShardKind.make({
  name: "transfers",
  shards: 30,
  rpcs: RpcGroup.make(Rpc.make("Send", { payload: Transfer, error: Insufficient }))
})

/** Long enough to wait for a new owner after a crash. A call that was sent to the dying owner still fails. */
export const patiently = { timeout: "20 seconds" } as const

// Runs at the first call for an account, in the process that owns its shard.
const account = Effect.fn(function* (account: string) {
  const ledger = yield* Ledger
  const booked = new Map((yield* ledger.entries(account)).map(({ amount, id }) => [id, amount]))
  let balance = [...booked.values()].reduce((sum, amount) => sum + amount, 0)

  // Each id is booked once, so a repeated call has the result of the first.
  const book = Effect.fn(function* (id: string, wanted: number) {
    if (booked.has(id)) return booked.get(id) !== 0
    const amount = balance + wanted < 0 ? 0 : wanted
    yield* Effect.orDie(ShardFence.fenced(ledger.append({ account, version: booked.size + 1, id, amount })))
    booked.set(id, amount)
    balance += amount
    return amount !== 0
  })
  return Accounts.of({
    Balance: () => Effect.sync(() => balance),
    Deposit: ({ amount, id }) => Effect.asVoid(book(id, amount)),
    Withdraw: ({ amount, id }) =>
      Effect.flatMap(book(id, -amount), (isBooked) =>
        isBooked ? Effect.void : Effect.fail(new Insufficient())
      )
  })
})

const transfer = Effect.fn(function* (id: string) {
  const ledger = yield* Ledger
  return Transfers.of({
    Send: Effect.fn(function* (wanted) {
      const { amount, from, to } = yield* ledger.begin(id, wanted)
      yield* Accounts.client(from, patiently)
        .Withdraw({ id: `out:${id}`, amount })
        .pipe(Effect.tapErrorTag("Insufficient", () => ledger.finish(id)))
      yield* Accounts.client(to, patiently).Deposit({ id: `in:${id}`, amount })
      yield* ledger.finish(id)
    })
  })
})

const runAccounts = Effect.fn(function* () {
  yield* ShardFence.claim
  yield* Accounts.entities(account, { idle: "1 minute" })
})

// A crash can leave a transfer half done, so the leader sends the unfinished ones again.
const finishTransfers = Effect.gen(function* () {
  for (const { id, ...stored } of yield* (yield* Ledger).unfinished)
    yield* Effect.ignore(Transfers.client(id, patiently).Send(stored))
}).pipe(Effect.repeat(Schedule.spaced("5 seconds")))

export const bank = Layer.provideMerge(
  leaderTask(finishTransfers),
  ShardKind.merge(
    Accounts.layer({ run: runAccounts }),
    Transfers.layer({ run: () => Transfers.entities(transfer, { idle: "5 seconds" }) })
  )
)
