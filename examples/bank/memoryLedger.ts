/** The ledger in memory, for tests. It refuses what PostgreSQL refuses. */
import { Effect, Layer } from "effect"

import { type Entry, Ledger, type Transfer } from "./Ledger.ts"

export const memoryLedger = Layer.sync(Ledger, () => {
  const fences = new Map<number, number>()
  const accounts = new Map<string, ReadonlyArray<Entry>>()
  const transfers = new Map<string, Transfer>()
  const unfinished = new Map<string, Transfer>()
  return Ledger.of({
    fence: ({ shard, token }) =>
      Effect.sync(() => {
        if (token < (fences.get(shard) ?? 0)) throw new Error("the shard has a newer owner")
        fences.set(shard, token)
      }),
    entries: (account) => Effect.sync(() => accounts.get(account) ?? []),
    append: (entry, { shard, token }) =>
      Effect.sync(() => {
        const entries = accounts.get(entry.account) ?? []
        if (token !== fences.get(shard)) throw new Error("the shard has a newer owner")
        if (entries.some(({ version }) => version === entry.version)) throw new Error("the version exists")
        accounts.set(entry.account, [...entries, entry])
      }),
    begin: (id, transfer) =>
      Effect.sync(() => {
        const stored = transfers.get(id)
        if (stored === undefined) for (const table of [transfers, unfinished]) table.set(id, transfer)
        return stored ?? transfer
      }),
    finish: (id) => Effect.sync(() => unfinished.delete(id)),
    unfinished: Effect.sync(() => Array.from(unfinished, ([id, transfer]) => ({ id, ...transfer })))
  })
})
