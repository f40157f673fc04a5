/** The ledger and its fence in memory, for tests. They refuse what PostgreSQL refuses. */
import { EntityStore } from "@coterie/rebalancer"
import { Effect, Layer } from "effect"

import { type Entry, Ledger, type Transfer } from "./Ledger.ts"

const ledger = Layer.sync(Ledger, () => {
  const accounts = new Map<string, ReadonlyArray<Entry>>()
  const transfers = new Map<string, Transfer>()
  const unfinished = new Map<string, Transfer>()
  return Ledger.of({
    entries: (account) => Effect.sync(() => accounts.get(account) ?? []),
    append: (entry) =>
      Effect.sync(() => {
        const entries = accounts.get(entry.account) ?? []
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

export const memoryLedger = Layer.merge(ledger, EntityStore.layerMemory)
