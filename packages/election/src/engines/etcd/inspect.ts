/**
 * Asks etcd members for their status, their list of members, their metrics, and a linearizable read that returns no
 * key. A member that is unreachable or has no leader is also asked for its cluster id at its peer port.
 */
import { Duration, Effect, Fiber, Option, Record, Result, Schema } from "effect"

import { type InspectOptions, Unavailable } from "../../ConsensusGroups.ts"
import { isDowngrade } from "../core/isDowngrade.ts"
import { silenceOf } from "../core/silenceOf.ts"
import { type EngineHooks, type EngineHttp, makeEngineHttp } from "../EngineHttp.ts"
import { followGroups } from "../followGroups.ts"
import { clusterView } from "../raft/core/clusterView.ts"
import type { Answers } from "../raft/core/view/ClusterView.ts"
import { originsAtPeerHosts } from "../raft/core/whomToAsk.ts"
import { inspectGroups, type SurveyCluster } from "../raft/inspectGroups.ts"
import type { Follow } from "../raft/RaftReader.ts"
import type { LeaderReport, ListedMember } from "../raft/RaftSurvey.ts"
import { makeSurveyCluster } from "../raft/surveyCluster.ts"
import { etcdRangeCall } from "../reads/core/etcdReads.ts"
import type { Reason } from "../transferLeadership.ts"
import { askFlags, askHashes, hashCall } from "./askData.ts"
import { explainsNoResponse, hasSlowDisk, hasStalled } from "./core/etcdMetrics.ts"
import { lacksVote, type LinearizableRead, listedOf, stateOf, withoutStatus } from "./core/EtcdState.ts"
import { isUnsureOfEtcd } from "./core/judgeEtcd.ts"
import { etcdEngine } from "./diagnosis.ts"
import { reasonOf } from "./driver.ts"
import { type EtcdClient, type EtcdEndpoint, type EtcdRoute, makeEtcdClient } from "./EtcdClient.ts"
import type { EtcdOptions } from "./EtcdOptions.ts"
import type { EtcdMetrics, EtcdState, EtcdStatus, EtcdSurvey } from "./EtcdSurvey.ts"
import { askPeerPortOf, type Caller, findPeerPort, get, readMetrics } from "./peerPort.ts"
import { decodeMembers, decodePeerList, decodeRangeHeader, decodeStatus } from "./replies.ts"
import { makeWatchLinks } from "./watchLinks.ts"
import { withGrpc } from "./withGrpc.ts"

/** Makes `inspect`. Its reads may hang, so it has connections of its own. */
export const makeInspect = Effect.fnUntraced(function* (options: EtcdOptions, hooks: EngineHooks) {
  const { responseBytesMax } = options
  const brokenGateways = new Set<string>()
  const http = withGrpc(
    yield* makeEngineHttp({ ...hooks, engine: "etcd", responseBytesMax }),
    new Map([...etcdRangeCall, ...hashCall]),
    brokenGateways
  )
  const clusters = followGroups(options.groups, hooks, ({ auth = options.auth, tls = options.tls, url }) =>
    makeSurvey(http, { origin: new URL(url).origin, auth, tls }, brokenGateways)
  )
  return (wanted: InspectOptions) => Effect.suspend(() => inspectGroups(etcdEngine, clusters(), wanted))
})

type Client = EtcdClient<EtcdRoute | "/v3/kv/range" | "/v3/maintenance/hashkv">

/** One cluster, and what its inspections have learned about how to ask it. */
interface Cluster extends EtcdEndpoint {
  readonly http: EngineHttp
  readonly client: Client
  /** Origins of the members that may give a token while the local one is down. Empty until the first reading. */
  voters: ReadonlyArray<string>
  /** By origin, the process and its number of slow syncs when its disk was last watched. */
  readonly watchedSyncs: Map<string, string>
}

const makeSurvey = (
  http: EngineHttp,
  endpoint: EtcdEndpoint,
  brokenGateways: ReadonlySet<string>
): SurveyCluster<EtcdSurvey> => {
  const { auth, origin: local, tls } = endpoint
  const client: Client = makeEtcdClient(http, endpoint, () => cluster.voters)
  const cluster: Cluster = { ...endpoint, http, client, voters: [], watchedSyncs: new Map() }
  const surveyCluster = makeSurveyCluster({
    local,
    tls,
    ask: (origin, timeout, follow) => ask(cluster, origin, timeout, follow),
    askAgain: (origin, before: EtcdState, timeout) => askAgain(client, origin, before, timeout),
    askLeader: (leader, ids, timeout) => askLeader(cluster, leader, ids, timeout),
    askPeerPort: (member, timeout) => askPeerPortOf(cluster, member, timeout),
    watchLinks: makeWatchLinks(cluster),
    askData: (view, timeout) =>
      Effect.zipWith(
        askHashes(client, view, timeout),
        askFlags(cluster, view, timeout),
        (hashes, started) => ({ hashes, ...started, brokenGateways: [...brokenGateways] }),
        { concurrent: true }
      ),
    guess: auth === undefined ? originsAtPeerHosts : undefined,
    isUnsure: isUnsureOfEtcd,
    pollsAgainAtOnce: true
  })
  return (options) =>
    Effect.map(surveyCluster(options), (survey) => {
      const own = clusterView(survey).members.filter(
        ({ silence }) => silence?.cause !== "otherCluster" && silence?.cause !== "staleAddress"
      )
      cluster.voters = votersOf(own, local)
      return { ...survey, hasLogin: auth !== undefined }
    })
}

const ask = Effect.fnUntraced(function* (cluster: Cluster, origin: string, timeout: Duration.Duration, follow: Follow) {
  const { client, origin: local } = cluster
  const isOnlySource = origin === local && cluster.voters.length === 0
  const askMetrics = yield* Effect.forkChild(Effect.result(readMetrics(cluster, origin, timeout)))
  const atPeerPort = isOnlySource
    ? listAtPeerPort(cluster, Fiber.join(askMetrics), Duration.times(timeout, 0.5))
    : Effect.undefined
  // Every other request needs a token.
  const known = cluster.auth === undefined ? undefined : yield* atPeerPort
  const listing = Effect.gen(function* () {
    const { members, self } =
      known ??
      (yield* Effect.catchTag(readList(client, origin, timeout), "Unavailable", (error) =>
        Effect.flatMap(atPeerPort, (list) => (list === undefined ? Effect.fail(error) : Effect.succeed(list)))
      ))
    const listed = members.map((member) => listedOf(member, local))
    yield* follow(listed, self)
    return listed
  })
  const [status, list, metrics, read] = yield* Effect.all(
    [
      Effect.result(readStatus(client, origin, timeout)),
      Effect.result(listing),
      watchSyncs(cluster, origin, Fiber.join(askMetrics), timeout),
      confirm(client, origin, timeout)
    ],
    { concurrency: 4 }
  )
  const parts = { members: Result.getOrUndefined(list) ?? [], metrics: Result.getOrUndefined(metrics) }
  if (Result.isSuccess(status)) {
    if (isOnlySource) yield* Effect.fromResult(list)
    if (!lacksVote(status.success, parts.metrics)) return stateOf(status.success, parts, read)
    // It may have been promoted between the two answers.
    return stateOf(status.success, { ...parts, metrics: yield* metricsAgain(cluster, origin, timeout) }, read)
  }
  // A request may have timed out waiting for a token. Metrics need none, so they show whether this member is the unreachable one.
  if (status.failure._tag !== "TimedOut") return yield* status.failure
  if (Result.isFailure(metrics) && silenceOf(metrics.failure).cause !== "unknown") return yield* metrics.failure
  if (parts.metrics === undefined || !explainsNoResponse(parts.metrics)) return yield* status.failure
  if (isOnlySource && parts.members.length === 0) return yield* noLogin
  return withoutStatus(yield* withLaterStalls(parts.metrics, metricsAgain(cluster, origin, timeout)), parts.members)
})

const metricsAgain = (cluster: Cluster, origin: string, timeout: Duration.Duration) =>
  Effect.orElseSucceed(readMetrics(cluster, origin, Duration.times(timeout, 0.2)), () => undefined)

/** Stalls of the past explain a missing status only if they go on. */
const withLaterStalls = (
  metrics: EtcdMetrics,
  readAgain: Effect.Effect<EtcdMetrics | undefined>
): Effect.Effect<EtcdMetrics> =>
  hasStalled(metrics)
    ? Effect.map(readAgain, (later) => (later === undefined ? metrics : { ...metrics, laterSyncs: later.syncs }))
    : Effect.succeed(metrics)

/**
 * The metrics count since the member's start, so a slow disk is watched for a while: it may have been fixed. It is not
 * watched again until a further sync has been slow.
 */
const watchSyncs = Effect.fnUntraced(function* <E>(
  cluster: Cluster,
  origin: string,
  askMetrics: Effect.Effect<Result.Result<EtcdMetrics | undefined, E>>,
  timeout: Duration.Duration
) {
  const [took, result] = yield* Effect.timed(askMetrics)
  const metrics = Result.getOrUndefined(result)
  if (metrics === undefined || !hasSlowDisk(metrics)) return result
  const history = `${metrics.startTime} ${metrics.syncs.slow}`
  if (cluster.watchedSyncs.get(origin) === history) return result
  const left = Duration.min(Duration.subtract(timeout, took), Duration.millis(1500))
  yield* Effect.sleep(Duration.times(left, 0.7))
  const later = yield* Effect.orElseSucceed(readMetrics(cluster, origin, Duration.times(left, 0.3)), () => undefined)
  if (later === undefined) return result
  cluster.watchedSyncs.set(origin, history)
  return Result.succeed({ ...metrics, laterSyncs: later.syncs })
})

/**
 * A learner lists no members, and a member without a leader cannot verify credentials. If no other member is known, its
 * peer port lists them, and they give the token.
 */
const listAtPeerPort = Effect.fnUntraced(
  function* (
    cluster: Cluster,
    askMetrics: Effect.Effect<Result.Result<EtcdMetrics | undefined, unknown>>,
    timeout: Duration.Duration
  ) {
    const metrics = Result.getOrUndefined(yield* askMetrics)
    const { auth, origin: local } = cluster
    if (metrics === undefined || !(metrics.isLearner || (auth !== undefined && !metrics.hasLeader))) return undefined
    const found = yield* findPeerPort(cluster, local, timeout)
    // The login will go to these members, so the list must be as trustworthy as the client port.
    if (found === undefined || (auth !== undefined && isDowngrade(local, found.origin))) return undefined
    const { body } = yield* get(cluster, found.origin, "/members", timeout)
    const { members } = yield* decodePeerList(body)
    if (!members.some(({ id }) => id === metrics.id)) return undefined
    cluster.voters = votersOf(
      members.map((member) => listedOf(member, local)),
      local
    )
    return { members, self: metrics.id }
  },
  (listing, _cluster, _metrics, timeout) => Effect.timeout(listing, timeout),
  Effect.orElseSucceed(() => undefined)
)

const votersOf = (members: ReadonlyArray<ListedMember>, local: string): ReadonlyArray<string> =>
  members.flatMap(({ isVoter, origin }) =>
    !isVoter || origin === undefined || isDowngrade(local, origin) ? [] : [origin]
  )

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
  // The metrics are older than this status, so they miss a promotion.
  return { ...stateOf(status, last, { ...read, isConfirmed }), lacksVote: last.lacksVote, links: last.links }
})

const noLogin = Effect.fail(
  new Unavailable({
    detail: "the member runs, but cannot verify credentials: it has no leader, or is defragmenting, or its disk stalls"
  })
)

const readStatus = (client: Client, origin: string, timeout: Duration.Duration): Effect.Effect<EtcdStatus, Reason> =>
  client
    .ask(origin, { path: "/v3/maintenance/status", body: {}, timeout })
    .pipe(Effect.mapError(reasonOf), Effect.flatMap(decodeStatus))

const readList = (client: Client, origin: string, timeout: Duration.Duration) =>
  client
    .ask(origin, { path: "/v3/cluster/member/list", body: { linearizable: false }, timeout })
    .pipe(Effect.mapError(reasonOf), Effect.flatMap(decodeMembers))

/**
 * etcd checks permission to read only after a quorum has confirmed the read, so a user without that right gets the
 * proof too.
 */
const confirm = (client: Client, origin: string, timeout: Duration.Duration): Effect.Effect<LinearizableRead> =>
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

const decodeVars = Schema.decodeUnknownEffect(
  Schema.fromJsonString(
    Schema.Struct({
      "raft.status": Schema.Struct({
        progress: Schema.Record(Schema.String, Schema.Struct({ match: Schema.Finite, state: Schema.String }))
      })
    })
  )
)

/** Three heartbeats, by default. */
const pause = Duration.millis(300)

/**
 * Asks the leader how far the members are, for those that do not say so themselves. It sends no credentials. Undefined
 * if the leader does not respond in time.
 */
const askLeader = Effect.fnUntraced(
  function* (
    caller: Caller,
    { first, origin }: Answers<EtcdState>,
    ids: ReadonlyArray<string>,
    timeout: Duration.Duration
  ) {
    const before = yield* readMetrics(caller, origin, timeout)
    yield* Effect.sleep(pause)
    const after = yield* readMetrics(caller, origin, timeout)
    const vars = yield* decodeVars((yield* get(caller, origin, "/debug/vars", timeout)).body)
    // A load balancer may pass each request to another member.
    if (before === undefined || after === undefined || before.id !== first.id || after.id !== first.id) return undefined
    return {
      committed: first.log?.committed,
      // A snapshot may take longer to fail than the pause, so failures count from the start of the inspection.
      before: {
        receivedBytes: before.receivedBytes,
        failedSnapshots: (first.metrics ?? before).failedSnapshots
      },
      after,
      members: Record.filter(vars["raft.status"].progress, (_, id) => ids.includes(id))
    } satisfies LeaderReport
  },
  (asking, ...[, , , timeout]) => Effect.timeout(asking, timeout),
  Effect.orElseSucceed(() => undefined)
)
