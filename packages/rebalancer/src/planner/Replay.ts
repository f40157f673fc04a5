/** A replay file holds a snapshot as text, so that a colleague or a test can make the same plan again. */
import { Effect, Schema } from "effect"

import { SnapshotInvalid } from "../Planner.ts"
import { type ClusterSnapshot, findSnapshotFault } from "./core/model/snapshot.ts"

/** JSON has only finite numbers, so an unreadable load and an absent limit are written as `null`. */
const Numbers = Schema.Array(Schema.NullOr(Schema.Finite))
const Strings = Schema.Array(Schema.String)
const Move = Schema.Struct({
  shard: Schema.Int,
  from: Schema.optionalKey(Schema.String),
  to: Schema.String
})
const Tenant = Schema.Struct({
  shards: Schema.Array(Schema.Int),
  requires: Schema.optionalKey(Strings),
  forbids: Schema.optionalKey(Strings),
  perNodeMax: Schema.optionalKey(Schema.Finite),
  nodesMax: Schema.optionalKey(Schema.Finite),
  spread: Schema.optionalKey(Schema.Boolean)
})

const ReplayText = Schema.fromJsonString(
  Schema.Struct({
    /**
     * Version of the format. 2 has wanted numbers of copies, and 3 a tenant with `spread`: a reader that ignored them
     * would make another plan.
     */
    coterieSnapshot: Schema.Literals([1, 2, 3]),
    dimensions: Strings,
    nodes: Schema.Array(
      Schema.Struct({
        id: Schema.String,
        condition: Schema.Literals(["active", "joining", "suspect", "draining", "dead", "removed"]),
        capacity: Schema.optionalKey(Numbers),
        limit: Schema.optionalKey(Numbers),
        domains: Schema.optionalKey(Strings),
        attributes: Schema.optionalKey(Strings),
        cpu: Schema.optionalKey(Schema.NullOr(Schema.Finite))
      })
    ),
    shards: Schema.Struct({
      count: Schema.Int,
      copies: Schema.Int,
      replicas: Schema.Array(Schema.Int),
      load: Numbers,
      followerLoad: Schema.optionalKey(Numbers),
      size: Schema.optionalKey(Schema.Array(Schema.Finite)),
      names: Schema.optionalKey(Strings),
      wanted: Schema.optionalKey(Schema.Array(Schema.Int))
    }),
    pins: Schema.optionalKey(Schema.Array(Schema.Struct({ shard: Schema.Int, node: Schema.String }))),
    tenants: Schema.optionalKey(Schema.Array(Tenant)),
    pending: Schema.optionalKey(Schema.Array(Move)),
    resting: Schema.optionalKey(Schema.Array(Schema.Int)),
    amounts: Schema.optionalKey(Strings),
    prefersRuns: Schema.optionalKey(Schema.Boolean),
    without: Schema.optionalKey(Schema.Array(Schema.Literals(["adds", "drops", "balancing"]))),
    movesAtOnce: Schema.optionalKey(Schema.Int),
    backoff: Schema.optionalKey(
      Schema.Struct({
        nodes: Schema.Array(Schema.String),
        shards: Schema.Array(
          Schema.Struct({ shard: Schema.Int, targets: Schema.optionalKey(Schema.Array(Schema.String)) })
        )
      })
    ),
    failed: Schema.optionalKey(Schema.Array(Schema.Int))
  })
)

/** Writes a snapshot as one line of JSON, which takes about 25 bytes for each shard and dimension. */
export const writeReplay = ({ shards, ...snapshot }: ClusterSnapshot): string =>
  JSON.stringify({
    coterieSnapshot:
      snapshot.tenants?.some(({ spread }) => spread === true) === true ? 3 : shards.wanted === undefined ? 1 : 2,
    ...snapshot,
    shards: {
      ...shards,
      replicas: [...shards.replicas],
      load: [...shards.load],
      ...(shards.followerLoad === undefined ? {} : { followerLoad: [...shards.followerLoad] }),
      ...(shards.size === undefined ? {} : { size: [...shards.size] }),
      ...(shards.wanted === undefined ? {} : { wanted: [...shards.wanted] })
    }
  })

/** Returns an effect that reads a snapshot back, or fails with `SnapshotInvalid`, which says where the text is wrong. */
export const readReplay = Effect.fn("readReplay")(function* (text: string) {
  const {
    coterieSnapshot: _version,
    nodes,
    pending,
    shards,
    ...rest
  } = yield* Schema.decodeEffect(ReplayText)(text).pipe(
    Effect.mapError((error) => new SnapshotInvalid({ detail: String(error).slice(0, 300) }))
  )
  const { followerLoad, load, replicas, size, wanted, ...counts } = shards
  const snapshot: ClusterSnapshot = {
    ...rest,
    nodes: nodes.map(({ capacity, cpu, limit, ...node }) =>
      Object.assign(
        node,
        cpu === undefined ? {} : { cpu: cpu ?? Number.NaN },
        capacity === undefined ? {} : { capacity: capacity.map((value) => value ?? Number.NaN) },
        limit === undefined ? {} : { limit: limit.map((value) => value ?? Number.POSITIVE_INFINITY) }
      )
    ),
    shards: {
      ...counts,
      replicas: Int32Array.from(replicas),
      load: decodeLoads(load),
      ...(followerLoad === undefined ? {} : { followerLoad: decodeLoads(followerLoad) }),
      ...(size === undefined ? {} : { size: Float64Array.from(size) }),
      ...(wanted === undefined ? {} : { wanted: Int32Array.from(wanted) })
    },
    ...(pending === undefined ? {} : { pending: pending.map(({ from, shard, to }) => ({ from, shard, to })) })
  }
  const detail = findSnapshotFault(snapshot)
  return detail === undefined ? snapshot : yield* new SnapshotInvalid({ detail })
})

const decodeLoads = (loads: ReadonlyArray<number | null>): Float64Array =>
  Float64Array.from(loads, (load) => load ?? Number.NaN)
