/**
 * The revisions of an etcd cluster: the one that a majority confirms, and the one that serializable reads of the local
 * member see.
 */
import { Effect } from "effect"

import { ProtocolViolation, type ReadableState, Unauthorized, Unsupported } from "../../ConsensusGroups.ts"
import { type EngineHooks, makeEngineHttp, type Silence } from "../EngineHttp.ts"
import { followGroups } from "../followGroups.ts"
import { etcdRangeCall, neededEtcdUpgrade } from "../reads/core/etcdReads.ts"
import type { Reason } from "../transferLeadership.ts"
import { find, reasonOf } from "./driver.ts"
import { type EtcdClient, makeEtcdClient, type EtcdRefused } from "./EtcdClient.ts"
import type { EtcdOptions } from "./EtcdOptions.ts"
import { decodeRangeHeader, decodeStatus } from "./replies.ts"
import { withGrpc } from "./withGrpc.ts"

/** Any key gives the revision. This one need not exist, but the user must be allowed to read it. */
const key = "coterie/reads"

type Client = EtcdClient<"/v3/kv/range" | "/v3/maintenance/status">

export const makePositions = Effect.fnUntraced(function* (options: EtcdOptions, hooks: EngineHooks) {
  const { responseBytesMax, statusTimeout: timeout } = options
  const connect = Effect.map(makeEngineHttp({ ...hooks, engine: "etcd", responseBytesMax }), (http) =>
    withGrpc(http, etcdRangeCall)
  )
  // Behind a cut linearizable ranges hang. They have connections of their own, so that no local range waits behind them.
  const toMajority = yield* connect
  const toMember = yield* connect
  const clusters = followGroups(options.groups, hooks, ({ auth = options.auth, tls = options.tls, url }) => {
    const endpoint = { origin: new URL(url).origin, auth, tls }
    const majority: Client = makeEtcdClient(toMajority, endpoint)
    const member: Client = makeEtcdClient(toMember, endpoint)
    return { origin: endpoint.origin, majority, member, isVersionChecked: false }
  })
  const range = (client: Client, origin: string, serializable: boolean) =>
    client
      .ask(origin, {
        path: "/v3/kv/range",
        body: { key: btoa(key), count_only: true, serializable },
        timeout,
        needsLeader: !serializable
      })
      .pipe(Effect.mapError(explained), Effect.flatMap(decodeRangeHeader))

  return {
    confirmed: Effect.fnUntraced(function* (group: string): Effect.fn.Return<number, Reason> {
      const cluster = yield* find(clusters, group)
      const { revision } = yield* range(cluster.majority, cluster.origin, false)
      if (!cluster.isVersionChecked) {
        cluster.isVersionChecked = true
        yield* cluster.member
          .ask(cluster.origin, { path: "/v3/maintenance/status", body: {}, timeout })
          .pipe(Effect.flatMap(decodeStatus), Effect.flatMap(warnOfVersion), Effect.ignore)
      }
      if (revision !== undefined) return Number(revision)
      return yield* new ProtocolViolation({ detail: "POST /v3/kv/range gave no revision" })
    }),
    readable: Effect.fnUntraced(function* (group: string): Effect.fn.Return<ReadableState, Reason> {
      const { member, origin } = yield* find(clusters, group)
      const { cluster_id, member_id, revision } = yield* range(member, origin, true)
      return {
        position: revision === undefined ? undefined : Number(revision),
        run: `${cluster_id}/${member_id}`,
        lastChange: revision,
        // A restarted member serves no client before it has caught up with a leader.
        survivesRestarts: true
      }
    })
  }
})

const explained = (error: EtcdRefused | Silence): Reason => {
  const detail = error._tag === "EtcdRefused" ? error.failure.detail : ""
  if (detail.includes("permission denied")) {
    return new Unauthorized({ detail: `the user needs a role that may read the key ${key}` })
  }
  return detail.includes("not supported for learner")
    ? new Unsupported({ detail: "a learner cannot confirm a revision; ask a voter" })
    : reasonOf(error)
}

const warnOfVersion = ({ version = "" }: { readonly version?: string | undefined }): Effect.Effect<void> => {
  const upgradeTo = neededEtcdUpgrade(version)
  return upgradeTo === undefined
    ? Effect.void
    : Effect.logWarning(
        "this version of etcd can answer a linearizable read with stale data after a pause; upgrade it",
        { version, upgradeTo }
      )
}
