/** Asks etcd members for their status, their list of members, their metrics, and a linearizable read that returns no key. */
import { Duration, Effect, Option, Result } from "effect"

import { Unavailable } from "../../ConsensusGroups.ts"
import { isDowngrade } from "../../core/isDowngrade.ts"
import { etcdRangeCall } from "../../reads/core/etcdReads.ts"
import { silenceOf } from "../core/silenceOf.ts"
import { type EngineHooks, type EngineHttp, makeEngineHttp } from "../EngineHttp.ts"
import { makeInspectCluster, type RaftReader } from "../raft/inspectCluster.ts"
import { inspectGroups } from "../raft/inspectGroups.ts"
import type { Reason } from "../transferLeadership.ts"
import { readEtcdMetrics } from "./core/etcdMetrics.ts"
import {
  type EtcdState,
  type EtcdStatus,
  type LinearizableRead,
  listedOf,
  stateOf,
  withoutStatus
} from "./core/EtcdState.ts"
import { isUnsureOfEtcd, judgeEtcd } from "./core/judgeEtcd.ts"
import { reasonOf } from "./driver.ts"
import { type EtcdClient, type EtcdEndpoint, type EtcdRoute, makeEtcdClient } from "./EtcdClient.ts"
import type { EtcdOptions } from "./EtcdOptions.ts"
import { decodeMembers, decodeRangeHeader, decodeStatus } from "./replies.ts"
import { withGrpc } from "./withGrpc.ts"

/** Makes `inspect`. Its reads may hang, so it has connections of its own. */
export const makeInspect = Effect.fnUntraced(function* (options: EtcdOptions, hooks: EngineHooks) {
  const { responseBytesMax } = options
  const http = withGrpc(yield* makeEngineHttp({ ...hooks, engine: "etcd", responseBytesMax }), etcdRangeCall)
  const clusters = new Map(
    options.groups.map(({ auth = options.auth, name, tls = options.tls, url }) => [
      name,
      makeInspectCluster(name, makeReader(http, { origin: new URL(url).origin, auth, tls }))
    ])
  )
  return ({ timeout }: { readonly timeout: Duration.Duration }) => inspectGroups("etcd", clusters, timeout)
})

type Client = EtcdClient<EtcdRoute | "/v3/kv/range">

const makeReader = (http: EngineHttp, endpoint: EtcdEndpoint): RaftReader<EtcdState> => {
  const { auth, origin: local, tls } = endpoint
  // Who may give a token while the local member is down. Empty until the first reading.
  let voters: ReadonlyArray<string> = []
  const client: Client = makeEtcdClient(http, endpoint, () => voters)
  const readMetrics = (origin: string, timeout: Duration.Duration) =>
    http
      .ask({ origin, tls }, { method: "GET", path: "/metrics", headers: {}, timeout })
      .pipe(Effect.map(({ body }) => readEtcdMetrics(body)))
  return {
    engine: "etcd",
    local,
    tls,
    ask: Effect.fnUntraced(function* (origin, timeout, follow) {
      const listing = readList(client, origin, timeout).pipe(
        Effect.map(({ members, self }) => ({
          self,
          members: members.map((member) => listedOf(member, local))
        })),
        Effect.tap(({ members, self }) => follow(members, self))
      )
      const [status, list, metrics, read] = yield* Effect.all(
        [
          Effect.result(readStatus(client, origin, timeout)),
          Effect.result(listing),
          Effect.result(readMetrics(origin, timeout)),
          confirm(client, origin, timeout)
        ],
        { concurrency: 4 }
      )
      const parts = {
        members: Result.getOrUndefined(list)?.members ?? [],
        metrics: Result.getOrUndefined(metrics)
      }
      if (Result.isSuccess(status)) {
        // A learner lists no members. Any other node that doesn't is of no use as the first one.
        if (origin === local && voters.length === 0) yield* Effect.fromResult(list)
        return stateOf(status.success, parts, read)
      }
      // A request may have timed out waiting for a token. Metrics need none, so they show whether this member is the silent one.
      if (status.failure._tag !== "TimedOut") return yield* status.failure
      if (Result.isFailure(metrics) && silenceOf(metrics.failure).cause !== "unknown")
        return yield* metrics.failure
      if (parts.metrics === undefined || (parts.metrics.hasLeader && !parts.metrics.isDefragmenting))
        return yield* status.failure
      if (voters.length === 0 && parts.members.length === 0) return yield* noLogin
      return withoutStatus(parts.metrics, parts.members)
    }),
    askAgain: ({ last, origin }, timeout) => askAgain(client, origin, last, timeout),
    isUnsure: isUnsureOfEtcd,
    judge: (view) => {
      voters = view.members
        .filter(
          ({ isVoter, silence }) =>
            isVoter && silence?.cause !== "otherCluster" && silence?.cause !== "staleAddress"
        )
        .flatMap(({ origin }) => (origin === undefined || isDowngrade(local, origin) ? [] : [origin]))
      return judgeEtcd(view, auth !== undefined || local.startsWith("https:"))
    }
  }
}

const askAgain = Effect.fnUntraced(function* (
  client: Client,
  origin: string,
  last: EtcdState,
  timeout: Duration.Duration
) {
  if (last.status === undefined) return last
  // The read goes first: it may wait for an election, whose result the status then shows.
  const read = yield* confirm(client, origin, Duration.times(timeout, 0.7))
  const status = yield* readStatus(client, origin, Duration.times(timeout, 0.3))
  const isConfirmed = read.isConfirmed || (last.isConfirmed === true && last.leader === status.leader)
  return stateOf(status, last, { ...read, isConfirmed })
})

const noLogin = Effect.fail(
  new Unavailable({
    detail: "the member runs, but cannot check a login: it has no leader, or is defragmenting"
  })
)

const readStatus = (
  client: Client,
  origin: string,
  timeout: Duration.Duration
): Effect.Effect<EtcdStatus, Reason> =>
  client
    .ask(origin, { path: "/v3/maintenance/status", body: {}, timeout })
    .pipe(Effect.mapError(reasonOf), Effect.flatMap(decodeStatus))

const readList = (client: Client, origin: string, timeout: Duration.Duration) =>
  client
    .ask(origin, { path: "/v3/cluster/member/list", body: { linearizable: false }, timeout })
    .pipe(Effect.mapError(reasonOf), Effect.flatMap(decodeMembers))

/** etcd checks the right to read only after a quorum has confirmed the read, so a user without that right gets the proof too. */
const confirm = (
  client: Client,
  origin: string,
  timeout: Duration.Duration
): Effect.Effect<LinearizableRead> =>
  client
    .ask(origin, {
      path: "/v3/kv/range",
      body: { key: btoa("coterie/reads"), count_only: true },
      timeout,
      needsLeader: true
    })
    .pipe(
      Effect.matchEffect({
        onSuccess: (body) =>
          Effect.map(Effect.option(decodeRangeHeader(body)), (header) => {
            const revision = Option.getOrUndefined(header)?.revision
            return { isConfirmed: true, revision: revision === undefined ? undefined : Number(revision) }
          }),
        onFailure: (error) =>
          Effect.succeed({ isConfirmed: reasonOf(error)._tag === "Unauthorized", revision: undefined })
      })
    )
