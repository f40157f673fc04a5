/** The keys `election.store` and `store_file`. */
import { Redacted, Schema } from "effect"

import { FilePath, optional, Secret } from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"

/** An address is a secret only if it may hold a password. */
const Store = Schema.Union([Schema.String.check(Schema.isPattern(/^(?![^]*(@|password))/i)), Secret]).annotate({
  message: "expected text"
})

export const leaseSections = {
  election: {
    store: optional(
      Store,
      "With the strategy `store`: the database that all agents reach: `etcd:http://10.0.0.1:2379` or `rqlite:http://10.0.0.1:4001`, further nodes after commas; `postgres://user:password@host/database`; `redis://10.0.0.1:6379`; or `sqlite:/path/lease.db` for agents of one machine. In a pod, `kubernetes:` uses a Lease; set `lease: 15s` with it. With a password, prefer `store_file`."
    ),
    store_file: optional(FilePath, "With the strategy `store`: file that holds the address of the store.")
  }
}

/** A configuration with `election.store`. */
export type LeaseConfig = ConfigWith<typeof leaseSections>

/** The address of the store; empty without one, and until `store_file` has been read. */
export const storeOf = ({ store = "" }: Pick<LeaseConfig["election"], "store">): string =>
  (typeof store === "string" ? store : Redacted.value(store)).trim()

/** What is wrong with the keys as they are written, if anything. */
export const storeProblem = ({ election }: LeaseConfig): string | undefined => {
  const { store, store_file: file, strategy } = election
  if (strategy !== "store")
    return (store ?? file) === undefined
      ? undefined
      : `is not used by strategy "${strategy}"; set election.strategy: store, or drop it`
  if (store === undefined) return file === undefined ? 'is required by strategy "store"' : undefined
  return file === undefined ? addressProblem(storeOf(election)) : "cannot be combined with store_file; keep the file"
}

/** What is wrong with the address of a store, if anything. */
export const addressProblem = (address: string): string | undefined =>
  /^(kubernetes:($|\?|https?:\/\/.)|sqlite:.|(postgres(ql)?|rediss?|valkeys?):\/\/.|(etcd|rqlite):https?:\/\/.)/.test(
    address
  )
    ? undefined
    : "must begin with etcd:http, rqlite:http, postgres://, redis:// or sqlite:, or be kubernetes:"
