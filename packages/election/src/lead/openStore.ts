/** Lease stores by a name in one line, such as `sqlite:coterie.db`; only the code of that store is loaded. */
import { assertKnown } from "@coterie/membership/internal/options"
import { Duration, Effect, type Layer, Redacted } from "effect"

import { readHttpStoreUrl } from "../stores/httpStoreUrl.ts"
import type { LeaseStore, LeaseStoreError } from "../stores/LeaseStore.ts"
import type { PgPool } from "../stores/postgres/postgresPool.ts"

/**
 * The type of the option `store`: a URL, or the application's `pg` pool, with or without a schema. Exported for
 * Coterie's own packages.
 */
export type Store = string | PgPool | { readonly pool: PgPool; readonly schema?: string | undefined }

/** What a store's name looks like. */
export const storeName = /^(sqlite|postgres|postgresql|rediss?|valkeys?|rqlite|etcd|kubernetes):(.+|(?<=kubernetes:))$/

/** Whether the store is a Lease of Kubernetes. Many accounts may read one, so it keeps no secret. */
export const isKubernetes = (store: Store | undefined): boolean =>
  typeof store === "string" && store.trim().startsWith("kubernetes:")

/** The default lease in Kubernetes, as in its own controllers: API servers pause for longer than databases. */
export const kubernetesLease = Duration.seconds(15)

/**
 * Opens the store at this URL or pool. On Kubernetes, a call times out after a third of `lease`, but no sooner than 5
 * s.
 */
export const openStore = (
  store: Store,
  lease: Duration.Duration = kubernetesLease
): Effect.Effect<Layer.Layer<LeaseStore, LeaseStoreError>> =>
  Effect.promise(async () => {
    if (typeof store !== "string")
      return (await import("../stores/postgres/postgresStore.ts")).layerOfPool(
        "pool" in store ? store : { pool: store }
      )
    // A URL from a file or a Kubernetes Secret often ends with a line break.
    const url = store.trim()
    const [, kind, place = ""] = storeName.exec(url) ?? []
    if (kind === "sqlite")
      return (await import("../stores/sqlite/sqlite.ts")).layerSqlite({
        path: place,
        // Before the election gives a call up, so that the error names the lock.
        timeout: Math.min(2000, Math.max(1000, Math.round(Duration.toMillis(lease) / 4)))
      })
    if (kind === "rqlite")
      return (await import("../stores/rqlite/rqlite.ts")).layerRqlite(readHttpStoreUrl(kind, place))
    if (kind === "etcd") return (await import("../stores/etcd/etcd.ts")).layerEtcd(readHttpStoreUrl(kind, place))
    if (kind === "kubernetes")
      return (await import("../stores/kubernetes/kubernetes.ts")).layerKubernetes({
        ...accessIn(place),
        timeout: Math.max(5000, Math.round(Duration.toMillis(lease) / 3))
      })
    if (/^(redis|valkey)/.test(url))
      return (await import("../stores/redis/redis.ts")).layerRedis({
        url: Redacted.make(url),
        // Shorter than the election's own timeout, so that there is time to try another server if one does not respond.
        timeout: Math.min(2000, Duration.toMillis(lease) / 4)
      })
    return (await import("../stores/postgres/postgres.ts")).layerPostgres({ url: Redacted.make(url) })
  })

const accessOptions = ["namespace", "tokenFile", "caFile"]

/** Reads `URL?namespace=NAME&tokenFile=PATH&caFile=PATH`, of which every part may be left out. */
const accessIn = (place: string): Readonly<Record<string, string>> => {
  const [url = "", ...query] = place.split("?")
  const options = Object.fromEntries(new URLSearchParams(query.join("?").replaceAll("+", "%2B")))
  assertKnown("store/kubernetes", accessOptions, options)
  return url === "" ? options : { ...options, url }
}
