/** The key `election.store`. */
import { Redacted } from "effect"

import { optional, Secret } from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"

/** The feature's key. It is a secret, as a URL may hold a password. */
export const leaseSections = {
  election: {
    store: optional(
      Secret,
      "`lease`: the database that all agents reach: `etcd:http://10.0.0.1:2379` or `rqlite:http://10.0.0.1:4001`, further nodes after commas; `postgres://user:password@host/database`; or `sqlite:/path/lease.db` for agents of one machine."
    )
  }
}

/** A configuration with `election.store`. */
export type LeaseConfig = ConfigWith<typeof leaseSections>

/** What is wrong with `election.store`, if anything. */
export const storeProblem = ({ election: { store, strategy } }: LeaseConfig): string | undefined => {
  if (strategy !== "lease")
    return store && `is not used by strategy "${strategy}"; set election.strategy: lease, or drop it`
  if (store === undefined) return 'is required by strategy "lease"'
  return /^(sqlite:.|postgres(ql)?:\/\/.|(etcd|rqlite):https?:\/\/.)/.test(Redacted.value(store))
    ? undefined
    : "must begin with etcd:http, rqlite:http, postgres:// or sqlite:"
}
