/**
 * Round trips between members, from the metrics of each one that answers at its client URL; without a token, as etcd
 * asks for none there.
 *
 * Where that URL serves no metrics, as with `--listen-client-http-urls`, the agents measure the round trips themselves.
 */
import { Duration, Effect, Result } from "effect"

import { type RttRows, Unavailable } from "../../ConsensusGroups.ts"
import type { EngineHttp } from "../EngineHttp.ts"
import type { Reason } from "../transferLeadership.ts"
import { meanPeerRtt, nextPeerRtt, type PeerRtt, readPeerRecords } from "./core/etcdPeerRtt.ts"
import { type Cluster, type Driver, find, originOf, readChanges } from "./driver.ts"
import { type EtcdReading, hexOf } from "./replies.ts"

/** Members asked at a time. */
const concurrency = 16

/** By member id, which outlives names. */
type Row = ReadonlyMap<string, PeerRtt>

/** Makes the reader. It remembers the last reading of each member: the first one of all has no round trips yet. */
export const makeRttRows = (driver: Driver, http: EngineHttp): ((group: string) => Effect.Effect<RttRows, Reason>) => {
  const lastRows = new WeakMap<Cluster, ReadonlyMap<string, Row>>()

  const readRow = Effect.fnUntraced(function* (cluster: Cluster, origin: string, known: Row | undefined) {
    const { body, status } = yield* http.ask(
      { origin, tls: cluster.tls },
      { method: "GET", path: "/metrics", headers: {}, timeout: cluster.options.statusTimeout }
    )
    if (status !== 200) return yield* new Unavailable({ detail: `${origin}/metrics answered ${status}` })
    return new Map(
      [...readPeerRecords(body)].map(([id, records]) => [
        id,
        cluster.options.rttSinceStart ? meanPeerRtt(records) : nextPeerRtt(known?.get(id), records)
      ])
    )
  })

  return Effect.fnUntraced(function* (group: string) {
    const cluster = yield* find(driver.clusters, group)
    const reading = yield* readChanges(cluster)
    const before = lastRows.get(cluster)
    const rows = yield* Effect.forEach(
      reading.members,
      ([id, { id: memberId }]) =>
        originOf(cluster, reading, id).pipe(
          Effect.flatMap((origin) => readRow(cluster, origin, before?.get(memberId))),
          Effect.result,
          Effect.map((row) => [memberId, row] as const)
        ),
      { concurrency }
    )
    // A member that said nothing keeps nothing: its next reading begins again.
    const known = new Map(
      rows.flatMap(([memberId, row]) => (Result.isSuccess(row) ? [[memberId, row.success] as const] : []))
    )
    const failure = rows.map(([, row]) => row).find(Result.isFailure)
    if (known.size === 0 && failure !== undefined) return yield* failure.failure
    lastRows.set(cluster, known)
    return new Map([...known].map(([memberId, row]) => [reading.replicaOf(memberId), measured(row, reading)]))
  })
}

const measured = (row: Row, { replicaOf }: EtcdReading): ReadonlyMap<string, Duration.Duration> =>
  new Map(
    [...row].flatMap(([memberId, { millis }]) =>
      millis === undefined ? [] : [[replicaOf(hexOf(memberId)), Duration.millis(millis)] as const]
    )
  )
