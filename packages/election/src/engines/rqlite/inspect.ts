/** Asks rqlite nodes for `/status`, `/nodes` and `/debug/vars`, all of which need the permission `status`. */
import { Duration, Effect, Fiber, Option, Result } from "effect"

import type { InspectOptions } from "../../ConsensusGroups.ts"
import type { EngineHooks } from "../EngineHttp.ts"
import { inspectGroups, type SurveyCluster } from "../raft/inspectGroups.ts"
import type { RaftReader } from "../raft/RaftReader.ts"
import { makeSurveyCluster } from "../raft/surveyCluster.ts"
import { during } from "../transferLeadership.ts"
import { askData } from "./askData.ts"
import { guessOrigins, whyNotJoined } from "./core/guessOrigins.ts"
import { isUnsureOfRqlite } from "./core/judgeRqlite.ts"
import { busyState, hasStaleConnection, membersOf, stateOf } from "./core/stateOf.ts"
import { rqliteEngine } from "./diagnosis.ts"
import type { Driver } from "./driver.ts"
import { bodyOf, decodeCounters, decodeNodes, decodeStatus } from "./replies.ts"
import { makeRqliteClient, type RqliteClient, type RqliteEndpoint } from "./RqliteClient.ts"
import type { DataReading, RqliteState, RqliteSurvey } from "./RqliteSurvey.ts"

/** Makes `inspect`. A status may hang, so it has connections of its own. */
export const makeInspect = Effect.fnUntraced(function* ({ directory, options }: Driver, hooks: EngineHooks) {
  const client = yield* makeRqliteClient(options, hooks)
  let known = new Map<string, { readonly origin: string; readonly inspect: SurveyCluster<RqliteSurvey> }>()
  const clusterOf = Effect.fnUntraced(function* (group: string) {
    const endpoint = yield* directory.find(group)
    const { origin } = endpoint
    const before = known.get(group)
    if (before?.origin === origin) return [group, before] as const
    return [group, { origin, inspect: makeSurveyCluster(makeReader(client, endpoint)) }] as const
  })
  return Effect.fnUntraced(function* (wanted: InspectOptions) {
    known = new Map(yield* directory.list.pipe(Effect.flatMap(Effect.forEach(clusterOf)), during("inspect", "*")))
    const reading = yield* inspectGroups(
      rqliteEngine,
      new Map([...known].map(([group, { inspect }]) => [group, inspect])),
      wanted
    )
    // Any member may share its host with a node of a group that was left out.
    const blocks = { stop: reading.members.map(({ name }) => name) }
    const cut = (yield* directory.skipped)
      .filter(({ hidesGroups }) => hidesGroups === true)
      .map(({ path }) => ({
        what: `the further groups in ${path}`,
        needs: `a directory within the limit of ${options.discovery?.recordsMax}`,
        blocks
      }))
    return { ...reading, unchecked: [...reading.unchecked, ...cut] }
  })
})

/** rqlite answers `/nodes` only when it has given up on a hung peer, and most addresses come from that answer. */
const peerTimeoutOf = (timeout: Duration.Duration) => Duration.min(Duration.times(timeout, 0.35), Duration.seconds(1))

const nodesQuery = (timeout: Duration.Duration) =>
  `nonvoters&ver=2&timeout=${Math.ceil(Duration.toMillis(peerTimeoutOf(timeout)))}ms`

const makeReader = (
  client: RqliteClient,
  endpoint: RqliteEndpoint
): RaftReader<RqliteState, ReadonlyArray<DataReading>> => {
  const get = (
    origin: string,
    request: { path: "/db/query" | "/debug/vars" | "/nodes" | "/status"; query?: string },
    timeout: Duration.Duration
  ) => Effect.flatMap(client.ask({ ...endpoint, origin }, { ...request, method: "GET", timeout }), bodyOf(request.path))
  const readStatus = (origin: string, timeout: Duration.Duration) =>
    Effect.flatMap(get(origin, { path: "/status" }, timeout), (body) => decodeStatus("", body))
  const readNodes = (origin: string, timeout: Duration.Duration) =>
    get(origin, { path: "/nodes", query: nodesQuery(timeout) }, timeout).pipe(
      Effect.flatMap(decodeNodes),
      Effect.repeat({ while: hasStaleConnection, times: 2 }),
      orUndefined
    )
  const readCounters = (origin: string, timeout: Duration.Duration) =>
    get(origin, { path: "/debug/vars" }, timeout).pipe(Effect.flatMap(decodeCounters), orUndefined)
  const query = (origin: string, parameters: string, timeout: Duration.Duration) =>
    get(origin, { path: "/db/query", query: parameters }, timeout)
  return {
    local: endpoint.origin,
    tls: endpoint.tls,
    ask: Effect.fnUntraced(function* (origin, timeout, follow) {
      const asking = yield* Effect.forkChild(Effect.result(readStatus(origin, timeout)))
      const listing = Effect.gen(function* () {
        const nodes = yield* readNodes(origin, timeout)
        // Only the status says which of the nodes has answered.
        const early = yield* Effect.timeoutOption(Fiber.join(asking), Duration.times(timeout, 0.1))
        const self = Option.getOrUndefined(Option.flatMap(early, Result.getSuccess))?.status.self
        yield* follow(membersOf(nodes), self)
        return nodes
      })
      const [nodes, counters] = yield* Effect.all([listing, readCounters(origin, timeout)], {
        concurrency: 2
      })
      const status = yield* Fiber.join(asking)
      if (Result.isSuccess(status)) return stateOf(status.success, nodes, counters)
      if (status.failure._tag === "TimedOut" && nodes !== undefined) return busyState(origin, nodes, counters)
      return yield* status.failure
    }),
    askAgain: Effect.fnUntraced(function* (origin, last, timeout) {
      // A request that we abandon stays queued inside rqlite.
      if (last.health === undefined) return last
      const reachesLeader = last.leader === undefined || last.links.get(last.leader) === "up"
      const nodes = reachesLeader ? undefined : yield* readNodes(origin, Duration.times(timeout, 0.5))
      const status = yield* readStatus(origin, Duration.times(timeout, 0.3))
      // After the status, so that the counters cover its position in the log.
      const counters = yield* readCounters(origin, Duration.times(timeout, 0.2))
      return stateOf(status, nodes, counters ?? last.counters, last)
    }),
    askData: (...given) => askData({ query, status: readStatus }, ...given),
    guess: endpoint.auth === undefined ? guessOrigins : undefined,
    whyNotJoined,
    isUnsure: isUnsureOfRqlite
  }
}

const orUndefined = Effect.orElseSucceed(() => undefined)
