/** What the driver does with the groups of one server: read them, ask who answers, and time a round trip to a server. */
import {
  AlreadyLeader,
  type GroupStatus,
  NotEligible,
  NotLeader,
  type ReplicaReachability,
  Unavailable,
  UnknownGroup,
  UnknownTarget,
  Unsupported
} from "@coterie/election"
import { failureReason, type Reason } from "@coterie/election/driver"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Cache, Duration, Effect, Exit, Result } from "effect"

import type { RequestFailure } from "./connections.ts"
import { type JetStreamError, lostContact, natsFailure, type ReplicaHealth } from "./core/natsAnswers.ts"
import { type AssetGroup, encodeRequest, type NatsGroup, type NatsRequest, parseGroup } from "./core/natsGroups.ts"
import type { ServerInfo } from "./greeting.ts"
import type { NatsClient } from "./NatsClient.ts"
import type { NatsOptions } from "./NatsOptions.ts"
import { type ClusterReading, decodeAccount, decodeCluster, decodeRaftState, type RaftReading } from "./replies.ts"
import type { ServerDirectory } from "./serverDirectory.ts"

/** A group as it is now. */
export interface NatsReading {
  readonly status: GroupStatus
  /** By server name; the leader is not among them. */
  readonly health: ReadonlyMap<string, ReplicaHealth>
  /** The local server's. */
  readonly version: string
}

export interface Driver {
  readonly options: NatsOptions
  readonly client: NatsClient
  readonly servers: ServerDirectory
  /** Names that the last listing had. */
  readonly known: () => ReadonlyArray<string>
  /** The account whose groups these are; undefined where nobody says. */
  readonly account: Effect.Effect<string | undefined>
  /** The last reading of each group, for the targets of probes. */
  readonly readings: Cache.Cache<string, NatsReading, Reason>
  /** The pings that are in flight, by server. Groups that are read at the same time share them. */
  readonly pings: Cache.Cache<string, Duration.Duration, Reason>
}

/** The driver without its caches. */
type Parts = Omit<Driver, "pings" | "readings">

export const makeDriver = Effect.fnUntraced(function* (parts: Parts): Effect.fn.Return<Driver> {
  const readings = yield* Cache.makeWith((name: string) => readGroup(parts, name, { hasTerm: false }), {
    capacity: 4096,
    // Replicas rarely come and go.
    timeToLive: (exit) => (Exit.isSuccess(exit) ? Duration.minutes(1) : Duration.zero)
  })
  const pings = yield* Cache.makeWith((server: string) => pingServer(parts, server), {
    capacity: 4096,
    timeToLive: () => Duration.zero
  })
  return { ...parts, readings, pings }
})

/** Reads the group by way of the local server; its leader answers, or in its absence any replica. */
export const readGroup = (driver: Parts, name: string, { hasTerm = true } = {}): Effect.Effect<NatsReading, Reason> =>
  Effect.gen(function* () {
    const group = yield* groupOf(driver, name)
    const local = yield* reasoned(driver.client.local)
    if (group._tag === "Meta") {
      const raft = yield* readRaft(driver, local, undefined, "_meta_")
      if (raft === undefined) {
        return yield* new Unsupported({ detail: "the server has no meta group, or is too old to show it" })
      }
      return metaReading(local, raft)
    }
    const cluster = yield* readCluster(driver, group)
    const { raftGroup } = cluster
    const raft =
      !hasTerm || driver.options.system === undefined || raftGroup === undefined
        ? undefined
        : yield* readRaftOf(driver, local, raftGroup)
    return assetReading(name, local, cluster, raft)
  })

/** The group of this name, if this driver can have it. */
export const groupOf = ({ known, options }: Parts, name: string): Effect.Effect<NatsGroup, UnknownGroup> => {
  const group = parseGroup(name)
  return group === undefined || (group._tag === "Meta" && options.system === undefined)
    ? Effect.fail(new UnknownGroup({ known: known() }))
    : Effect.succeed(group)
}

/** Reads a stream's or consumer's replicas; its leader answers, or in its absence any of them. */
export const readCluster = Effect.fnUntraced(function* (driver: Parts, group: AssetGroup) {
  const request: NatsRequest = { _tag: "Info", group }
  const { cluster, error, lastSequence } = yield* askFor(driver, request, decodeCluster)
  if (error !== undefined) return yield* answerReason(driver, request, error)
  if (cluster === undefined) return yield* new Unsupported({ detail: "the server is not clustered" })
  return { ...cluster, lastSequence }
})

/**
 * The Raft state of a group of the account's; without an account the server would look among those of the system
 * account.
 */
const readRaftOf = Effect.fnUntraced(function* (driver: Parts, local: ServerInfo, raftGroup: string) {
  const account = yield* accountOf(driver, local)
  return account === undefined ? undefined : yield* readRaft(driver, local, account, raftGroup)
})

/** The account whose groups these are; undefined where the server does not say. */
export const accountOf = (driver: Parts, local: ServerInfo): Effect.Effect<string | undefined> =>
  local.remote_account === undefined ? driver.account : Effect.succeed(local.remote_account)

/** Asks which account the driver's user belongs to; a user who may not ask has groups without terms. */
export const makeAccount = (client: NatsClient, options: NatsOptions): Effect.Effect<Driver["account"]> => {
  const request: NatsRequest = { _tag: "User" }
  let last: string | undefined
  const ask = client.ask(request, options.statusTimeout).pipe(
    Effect.flatMap((text) => decodeAccount(encodeRequest(request).subject, text)),
    // The account stays known while the local server restarts.
    Effect.match({ onSuccess: (name) => (last = name), onFailure: () => last })
  )
  return Effect.map(makeSteadyCache(ask, "1 minute"), ({ get }) => get)
}

/** Undefined when the server does not have the group, or is older than RAFTZ. */
const readRaft = (
  { client, options }: Parts,
  local: ServerInfo,
  account: string | undefined,
  raftGroup: string
): Effect.Effect<RaftReading | undefined, Reason> => {
  const request: NatsRequest = { _tag: "RaftState", serverId: local.server_id, account, raftGroup }
  return client.ask(request, options.statusTimeout).pipe(
    Effect.flatMap((text) => decodeRaftState(encodeRequest(request).subject, text, local.server_name)),
    Effect.catchTag("NoResponders", () => Effect.undefined)
  )
}

const metaReading = (local: ServerInfo, { leader, peers, term }: RaftReading): NatsReading => ({
  status: {
    group: "meta",
    self: local.server_name,
    leader,
    term,
    voters: replicas([local.server_name, ...peers.keys()]),
    nonVoters: [],
    electing: leader === undefined,
    version: local.version
  },
  health: peers,
  version: local.version
})

/**
 * The leader's word and this server's own Raft state come from two requests: where they name two leaders, the group is
 * between them, and no term belongs to either.
 */
const assetReading = (
  name: string,
  local: ServerInfo,
  cluster: AssetCluster,
  raft: RaftReading | undefined
): NatsReading => {
  const status = assetStatus(name, local, cluster, raft?.term)
  return {
    status: raft === undefined || raft.leader === cluster.leader ? status : { ...status, electing: true },
    health: cluster.replicas,
    version: local.version
  }
}

type AssetCluster = ClusterReading & { readonly lastSequence: number | undefined }

/** The status of a stream or consumer. */
export const assetStatus = (
  name: string,
  local: ServerInfo,
  { lastSequence, leader, replicas: followers }: AssetCluster,
  term: number | undefined
): GroupStatus => ({
  group: name,
  self: local.server_name,
  leader,
  term,
  voters: replicas([...(leader === undefined ? [] : [leader]), ...followers.keys()]),
  nonVoters: [],
  // The leader answers, so the others' is not known.
  applied: leader === local.server_name ? lastSequence : undefined,
  electing: leader === undefined,
  version: local.version
})

/** JetStream does not say at which address a server replicates. */
const replicas = (names: ReadonlyArray<string>) => names.toSorted().map((id) => ({ id, address: "" }))

/** Pings every replica, and asks the leader's opinion of it. */
export const reachability = (
  driver: Driver,
  name: string
): Effect.Effect<ReadonlyMap<string, ReplicaReachability>, Reason> =>
  Effect.gen(function* () {
    const { health, status } = yield* readGroup(driver, name, { hasTerm: false })
    const found = yield* Effect.forEach(
      status.voters,
      ({ id }) =>
        Effect.map(Effect.result(Cache.get(driver.pings, id)), (ping): [string, ReplicaReachability] => {
          const seen = health.get(id)
          const detail = Result.isFailure(ping)
            ? ping.failure.message.slice(0, 200)
            : seen && status.leader === status.self
              ? lostContact(seen)
              : undefined
          return [id, { reachable: detail === undefined, detail }]
        }),
      { concurrency: 16 }
    )
    return new Map(found)
  })

/**
 * Times a ping to the server, over a connection of its own that is already open. A connection alone proves nothing: the
 * kernel of a stopped process accepts it.
 */
export const probeReplica = (driver: Driver, name: string, replica: string): Effect.Effect<Duration.Duration, Reason> =>
  Effect.gen(function* () {
    // JetStream, which does not respond without a quorum, need not tell about the local server.
    const { server_name } = yield* reasoned(driver.client.local)
    if (server_name === replica) return yield* pingServer(driver, replica)
    const has = Effect.map(Cache.get(driver.readings, name), ({ status }) =>
      status.voters.some(({ id }) => id === replica)
    )
    if (!(yield* has)) {
      yield* Cache.invalidate(driver.readings, name)
      if (!(yield* has)) return yield* new UnknownTarget({ target: replica })
    }
    return yield* pingServer(driver, replica)
  })

const pingServer = ({ client, options, servers }: Parts, server: string) =>
  Effect.gen(function* () {
    const address = yield* servers.find(server)
    const { roundTrip, server: found } = yield* reasoned(client.ping(address, options.probeTimeout)).pipe(
      // It may have moved: look its address up again next time.
      Effect.tapErrorTag("Unavailable", () => servers.forget(server))
    )
    if (found.server_name === server) return roundTrip
    yield* servers.forget(server)
    return yield* new Unavailable({ detail: `${address} is ${found.server_name} now, not ${server}` })
  })

/** Asks by way of the local server, and decodes the response. */
export const askFor = <A>(
  { client, options }: Parts,
  request: NatsRequest,
  decode: (subject: string, text: string) => Effect.Effect<A, Reason>,
  timeout = options.statusTimeout
): Effect.Effect<A, Reason> =>
  Effect.flatMap(reasoned(client.ask(request, timeout)), (text) => decode(encodeRequest(request).subject, text))

/** Gives a failure to get an answer its place among the reasons of the port. */
export const reasoned = <A>(effect: Effect.Effect<A, RequestFailure>): Effect.Effect<A, Reason> =>
  Effect.mapError(effect, (error) =>
    error._tag === "NoResponders"
      ? new Unavailable({ detail: `no responder for ${error.subject}: is JetStream on, for this account?` })
      : error
  )

/** The error for an invalid response from JetStream. */
export const answerReason = ({ known }: Parts, request: NatsRequest, error: JetStreamError, target = ""): Reason => {
  const { _tag, detail } = natsFailure(encodeRequest(request).subject, error)
  switch (_tag) {
    case "UnknownGroup":
      return new UnknownGroup({ known: known() })
    case "NotLeader":
      return new NotLeader({ leader: undefined })
    case "UnknownTarget":
      return new UnknownTarget({ target })
    case "NotEligible":
      return new NotEligible({ target, detail })
    case "AlreadyLeader":
      return new AlreadyLeader({ target })
    case "Unsupported":
    case "Unavailable":
    case "ProtocolViolation":
      return failureReason({ _tag, detail })
  }
}
