/** A store for a reader such as `coterie jobs`, which must leave no trace. */
import { Context } from "effect"

import type { LeaseStoreError } from "./LeaseStore.ts"

/** If it is true while a store is opened, the store creates no file and no table. */
export const ReadOnly: Context.Reference<boolean> = Context.Reference("@coterie/election/store/readOnly/ReadOnly", {
  defaultValue: () => false
})

/** How SQLite and rqlite say that the table of leases is missing. The store of PostgreSQL uses the same words. */
export const noTable = "no such table"

/** Whether a read failed only because no process has used the store yet. */
export const isUnused = ({ reason }: LeaseStoreError): boolean =>
  reason._tag === "ProtocolViolation" && reason.detail.includes(noTable)
