/** What the driver does with one cluster: read it, ask who answers, and time a round trip to a member. */
import { Cache, Duration, Effect, Exit, Result } from "effect"

import {
  ProtocolViolation,
  type ReplicaReachability,
  Unavailable,
  UnknownGroup,
  UnknownTarget
} from "../../ConsensusGroups.ts"
import { isDowngrade } from "../core/isDowngrade.ts"
import { callersTimeout, type EngineHooks, type EngineHttp, type Silence, within } from "../EngineHttp.ts"
import { failureReason } from "../failureReason.ts"
import { followGroups } from "../followGroups.ts"
import type { Reason } from "../transferLeadership.ts"
import type { EtcdFailure } from "./core/etcdAnswers.ts"
import { type EtcdClient, type EtcdRefused, type EtcdRequest, makeEtcdClient } from "./EtcdClient.ts"
import type { EtcdOptions } from "./EtcdOptions.ts"
import { decodeReading, decodeStatus, type EtcdReading } from "./replies.ts"

export interface Cluster {
  readonly name: string
  readonly options: EtcdOptions
  readonly client: EtcdClient
  /** Origin of the local member. */
  readonly local: string
  readonly tls: EtcdOptions["tls"] | undefined
  /** The last status that `readChanges` has got, and the reading that it made then. */
  last?: { readonly body: string; readonly reading: EtcdReading } | undefined
}

export interface Driver {
  readonly clusters: () => ReadonlyMap<string, Cluster>
  /** The last reading of each cluster: who was meant by an id, and where that member is. */
  readonly readings: Cache.Cache<string, EtcdReading, Reason>
}

export const makeDriver = (options: EtcdOptions, http: EngineHttp, hooks: EngineHooks): Effect.Effect<Driver> => {
  const clusters = followGroups(
    options.groups,
    hooks,
    ({ auth = options.auth, name, tls = options.tls, url }): Cluster => {
      const local = new URL(url).origin
      return { name, options, local, tls, client: makeEtcdClient(http, { origin: local, auth, tls }) }
    }
  )
  return Effect.map(
    Cache.makeWith((group: string) => Effect.flatMap(find(clusters, group), readChanges), {
      capacity: 1024,
      // Members rarely come, go or move.
      timeToLive: (exit) => (Exit.isSuccess(exit) ? Duration.minutes(1) : Duration.zero)
    }),
    (readings) => ({ clusters, readings })
  )
}

/** Names that an error lists at most. */
const knownShown = 20

export const find = <A>(clusters: () => ReadonlyMap<string, A>, group: string): Effect.Effect<A, UnknownGroup> =>
  Effect.suspend(() => {
    const cluster = clusters().get(group)
    return cluster === undefined
      ? Effect.fail(new UnknownGroup({ known: [...clusters().keys()].slice(0, knownShown) }))
      : Effect.succeed(cluster)
  })

const askStatus = ({ client, local }: Cluster) =>
  Effect.mapError(client.ask(local, { path: "/v3/maintenance/status", body: {}, timeout: callersTimeout }), reasonOf)

/** From etcd 3.5 on, a list of members that need not be linearizable is read locally. */
const askMembers = ({ client, local }: Cluster) =>
  Effect.mapError(
    client.ask(local, {
      path: "/v3/cluster/member/list",
      body: { linearizable: false },
      timeout: callersTimeout
    }),
    reasonOf
  )

/**
 * Members change only through the log, so their list holds while the status shows the same applied index. The list must
 * be read second.
 */
export const readChanges = Effect.fnUntraced(
  function* (cluster: Cluster): Effect.fn.Return<EtcdReading, Reason> {
    const body = yield* askStatus(cluster)
    if (body === cluster.last?.body) return cluster.last.reading
    const reading = yield* decodeReading(cluster.name, body, yield* askMembers(cluster))
    cluster.last = reading.status.applied === undefined ? undefined : { body, reading }
    return reading
  },
  (read, { options }) => within(options.statusTimeout)(read)
)

/** Asks every member's own API whether it is there: etcd has no list of who answers whom. */
export const reachability = (cluster: Cluster): Effect.Effect<ReadonlyMap<string, ReplicaReachability>, Reason> =>
  Effect.gen(function* () {
    const reading = yield* readChanges(cluster)
    const answers = yield* Effect.forEach(
      reading.members.keys(),
      (id) => Effect.map(Effect.result(greet(cluster, reading, id)), (result) => [id, result] as const),
      { concurrency: 16 }
    )
    return new Map(
      answers.map(([id, result]) => [
        id,
        {
          reachable: Result.isSuccess(result),
          detail: Result.isSuccess(result) ? undefined : result.failure.message.slice(0, 200)
        }
      ])
    )
  })

/** The client URL that each member advertises; of several, the first that is not less safe than the local one. */
export const clientUrls = (cluster: Cluster): Effect.Effect<ReadonlyMap<string, string>, Reason> =>
  Effect.map(
    readChanges(cluster),
    ({ members }) =>
      new Map(
        [...members].flatMap(([id, { origins }]) => {
          const origin = origins.find((candidate) => !isDowngrade(cluster.local, candidate)) ?? origins[0]
          return origin === undefined ? [] : [[id, origin]]
        })
      )
  )

/** One request to a member, not timed, so that it waits for no probe. */
const greet = (cluster: Cluster, reading: EtcdReading, id: string): Effect.Effect<void, Reason> =>
  Effect.gen(function* () {
    const origin = yield* originOf(cluster, reading, id)
    const body = yield* cluster.client.ask(origin, hello(cluster)).pipe(Effect.mapError(reasonOf))
    yield* expectMember(body, reading, id, origin)
  })

/**
 * Times one request to the member's own client URL. A connection alone proves nothing: the kernel of a stopped process
 * accepts it.
 */
export const probeMember = (driver: Driver, group: string, id: string): Effect.Effect<Duration.Duration, Reason> =>
  Effect.gen(function* () {
    const cluster = yield* find(driver.clusters, group)
    const known = yield* Cache.get(driver.readings, group)
    if (!known.members.has(id)) yield* Cache.invalidate(driver.readings, group)
    const reading = yield* Cache.get(driver.readings, group)
    const origin = yield* originOf(cluster, reading, id)
    const [roundTrip, body] = yield* cluster.client.time(origin, hello(cluster)).pipe(
      Effect.mapError(reasonOf),
      // It may have moved: look its address up again next time.
      Effect.tapErrorTag("Unavailable", () => Cache.invalidate(driver.readings, group))
    )
    yield* expectMember(body, reading, id, origin)
    return roundTrip
  })

const hello = ({ options }: Cluster): EtcdRequest => ({
  path: "/v3/maintenance/status",
  body: {},
  timeout: options.probeTimeout
})

/**
 * Where to ask a member: the local one at its configured URL, another one at the first URL it advertises that is not
 * less safe.
 */
export const originOf = (
  { local }: Cluster,
  { members, status }: EtcdReading,
  id: string
): Effect.Effect<string, UnknownTarget | Unavailable | ProtocolViolation> => {
  const member = members.get(id)
  if (member === undefined) return Effect.fail(new UnknownTarget({ target: id }))
  if (id === status.self) return Effect.succeed(local)
  const [first] = member.origins
  if (first === undefined) {
    return Effect.fail(new Unavailable({ detail: `member ${id} has no client URL: it has not started yet` }))
  }
  const origin = member.origins.find((candidate) => !isDowngrade(local, candidate))
  return origin === undefined
    ? Effect.fail(new ProtocolViolation({ detail: `${first} is advertised without TLS, credentials stay here` }))
    : Effect.succeed(origin)
}

/** A member that advertises `localhost` would have another one answer for it, and look very near. */
const expectMember = Effect.fnUntraced(function* (
  body: string,
  { replicaOf }: EtcdReading,
  id: string,
  origin: string
) {
  const found = replicaOf((yield* decodeStatus(body)).id)
  if (found === id) return
  return yield* new ProtocolViolation({
    detail: `${origin} is member ${found}, not ${id}: correct --advertise-client-urls of ${id}`
  })
})

/** The error for a request that etcd refused or did not answer. */
export const reasonOf = (error: EtcdRefused | Silence): Reason =>
  error._tag === "EtcdRefused" ? etcdReason(error.failure) : error

/**
 * The error for a failure that etcd's answer stands for; what only a transfer may be told is none of its business
 * elsewhere.
 */
export const etcdReason = ({ _tag, detail }: EtcdFailure): Reason => {
  switch (_tag) {
    case "TokenRefused":
      return failureReason({ _tag: "Unauthorized", detail })
    case "AuthDisabled":
    case "NotLeader":
    case "BadTransferee":
    case "TransferTimeout":
      return failureReason({ _tag: "ProtocolViolation", detail })
    case "Unauthorized":
    case "Unsupported":
    case "Unavailable":
    case "ProtocolViolation":
      return failureReason({ _tag, detail })
  }
}
