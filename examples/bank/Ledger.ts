/** What the bank stores. docs/developers/own-tables.md explains this program. */
import { Context, type Effect, Schema } from "effect"

export const Amount = Schema.Int.check(Schema.isGreaterThan(0))
export const Transfer = Schema.Struct({ from: Schema.String, to: Schema.String, amount: Amount })
export type Transfer = typeof Transfer.Type

/** One change of an account. An amount of 0 records a withdrawal that was refused. */
export type Entry = { account: string; version: number; id: string; amount: number }

export class Ledger extends Context.Service<
  Ledger,
  {
    entries(account: string): Effect.Effect<ReadonlyArray<Entry>>
    /** Dies if the account has this version already. */
    append(entry: Entry): Effect.Effect<void>
    /** Stores the transfer unless its id is known, and returns the stored one. */
    begin(id: string, transfer: Transfer): Effect.Effect<Transfer>
    finish(id: string): Effect.Effect<void>
    readonly unfinished: Effect.Effect<ReadonlyArray<Transfer & { id: string }>>
  }
>()("bank/Ledger") {}
