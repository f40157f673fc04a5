/** Finds the primary that has a key: the one server, the one that Sentinels name, or a node of a Cluster. */
import { Effect, Schema } from "effect"

import { type Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import type { Connect } from "./redisConnections.ts"
import { noOffsets } from "./redisScript.ts"
import type { RedisPlace } from "./redisUrl.ts"
import type { Vote, Witnesses } from "./redisWitnesses.ts"

type Failure = Unauthorized | Unavailable

export interface Primary extends Vote {
  /**
   * Who can say whether it still is: the Sentinels, or the primaries of the Cluster; undefined for one server. A
   * Cluster's list is read again each time, because a majority of its former primaries does not prevent a failover.
   */
  readonly witnesses: Effect.Effect<ReadonlyArray<string>, Failure> | undefined
}

/** Makes the function that gives the primary of a key: at `movedTo`, if a node has just said so. */
export const makeFindPrimary = (place: RedisPlace, connect: Connect, { ask, askMajority }: Witnesses) => {
  const { addresses, login, sentinel } = place
  let clusterNodes: ReadonlyArray<string> = []

  const locate = (key: string) =>
    sentinel === undefined
      ? Effect.raceAll([...new Set([...addresses, ...clusterNodes])].map((address) => ask(address, key)))
      : askMajority(addresses, key)

  const primariesAt = (address: string) =>
    Effect.suspend(() => connect(address, login)("CLUSTER", "SLOTS")).pipe(
      Effect.flatMap((slots) => primariesIn(slots, address)),
      Effect.map((primaries) => (clusterNodes = primaries))
    )

  return Effect.fnUntraced(function* (key: string, movedTo?: string): Effect.fn.Return<Primary, Failure> {
    const found = movedTo === undefined ? yield* locate(key) : { address: movedTo, configEpoch: 0 }
    const { address } = found
    const send = connect(address, login)
    const info = String(yield* send("INFO"))
    yield* refuseEviction(address, info)
    if (hidesOffsets(info)) return yield* new Unavailable({ detail: `${address}: ${noOffsets}` })
    if (sentinel !== undefined) return { ...found, witnesses: Effect.succeed(addresses) }
    if (info.includes("cluster_enabled:1")) {
      const primaries = yield* primariesAt(address)
      // Witnesses name a node by the address that it announces, which need not be the one in the URL.
      const named = primaries.includes(address) ? found : yield* askMajority(primaries, key)
      return { ...named, witnesses: primariesAt(named.address) }
    }
    if (addresses.length === 1 && !info.includes("_mode:sentinel")) return { ...found, witnesses: undefined }
    const rule = "the URL must name one server, nodes of a Cluster, or Sentinels together with ?sentinel=NAME"
    return yield* new Unavailable({ detail: `${address}: ${rule}` })
  })
}

const Node = Schema.TupleWithRest(Schema.Tuple([Schema.NullOr(Schema.String), Schema.Int]), [Schema.Unknown])
/** Each range is its first and last slot, its primary, and then its replicas. */
const decodeSlots = Schema.decodeUnknownEffect(
  Schema.NonEmptyArray(Schema.TupleWithRest(Schema.Tuple([Schema.Int, Schema.Int, Node]), [Schema.Unknown]))
)

const primariesIn = (slots: unknown, asked: string) => {
  const ownHost = asked.slice(0, asked.lastIndexOf(":"))
  return Effect.mapBoth(decodeSlots(slots), {
    onFailure: () => new Unavailable({ detail: `${asked}: CLUSTER SLOTS names no primary` }),
    onSuccess: (ranges) => [
      ...new Set(ranges.map(([, , [host, port]]) => `${host === null || host === "" ? ownHost : host}:${port}`))
    ]
  })
}

/** Dragonfly may list its replicas only at its admin port. The script checks the same, for a replica that comes later. */
const hidesOffsets = (info: string): boolean =>
  /^slave\d+:(?!.*offset=)/m.test(info) || (/^dragonfly_version:/m.test(info) && /^connected_slaves:[1-9]/m.test(info))

/** An evicted lease would let a new process lead at once. It has no expiry, so the `volatile-*` policies spare it. */
const refuseEviction = (server: string, info: string): Effect.Effect<void, Unavailable> => {
  if (/^maxmemory_policy:eviction\s/m.test(info))
    return Effect.fail(
      new Unavailable({
        detail: `${server}: the policy eviction may evict the lease; start Dragonfly without --cache_mode`
      })
    )
  const [, policy] = /^maxmemory_policy:(allkeys-\w+)/m.exec(info) ?? []
  if (policy === undefined || /^maxmemory:0\s/m.test(info)) return Effect.void
  const detail = `${server}: ${policy} may evict the lease; set maxmemory-policy to noeviction or a volatile-* policy`
  return Effect.fail(new Unavailable({ detail }))
}
