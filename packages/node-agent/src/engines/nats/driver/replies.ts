/** JetStream's answers in the form that the driver uses. An answer of another form is a `ProtocolViolation`. */
import { ProtocolViolation } from "@coterie/election"
import { goDurationMillis } from "@coterie/election/driver"
import { Effect, Result, Schema } from "effect"

import type { JetStreamError, ReplicaHealth } from "./core/natsAnswers.ts"
import { nameOfPeer } from "./peerNames.ts"
import { ApiError, ChangeReply, Cluster, ListPage, Name } from "./reports.ts"

/** A stream or consumer. Placement lists all of them all the time, so it decodes less of them than an inspection does. */
const Asset = Schema.Struct({
  name: Schema.optionalKey(Name),
  config: Schema.optionalKey(Schema.Struct({ name: Schema.optionalKey(Name) })),
  state: Schema.optionalKey(
    Schema.Struct({
      last_seq: Schema.optionalKey(Schema.Finite),
      consumer_count: Schema.optionalKey(Schema.Int)
    })
  ),
  cluster: Schema.optionalKey(Schema.NullOr(Cluster))
})
const Assets = Schema.optionalKey(Schema.NullOr(Schema.Array(Asset)))

const InfoReply = Schema.Struct({ ...Asset.fields, error: Schema.optionalKey(ApiError) })
const ListReply = Schema.Struct({ ...ListPage.fields, streams: Assets, consumers: Assets })

const ReplicasReply = Schema.Struct({
  server: Schema.Struct({ id: Name }),
  data: Schema.Struct({
    meta_cluster: Schema.Struct({ leader: Schema.optionalKey(Name) }),
    account_details: Schema.Tuple([
      Schema.Struct({
        stream_detail: Schema.optionalKey(
          Schema.NullOr(Schema.Array(Schema.Struct({ ...Asset.fields, consumer_detail: Assets })))
        )
      })
    ])
  })
})

/** Of a thousand groups, only what a status needs. */
const TermsReply = Schema.Struct({
  data: Schema.optionalKey(
    Schema.Record(Schema.String, Schema.Record(Schema.String, Schema.Struct({ term: Schema.Natural })))
  )
})

const RaftReply = Schema.Struct({
  data: Schema.optionalKey(
    Schema.Record(
      Schema.String,
      Schema.Record(
        Schema.String,
        Schema.Struct({
          id: Name,
          term: Schema.Int.check(Schema.isGreaterThanOrEqualTo(0)),
          leader: Schema.optionalKey(Name),
          peers: Schema.optionalKey(
            Schema.NullOr(
              Schema.Record(Name, Schema.Struct({ name: Name, last_seen: Schema.optionalKey(Schema.String) }))
            )
          )
        })
      )
    )
  )
})

const RoutesReply = Schema.Struct({
  server: Schema.Struct({ name: Name, id: Name }),
  data: Schema.optionalKey(
    Schema.Struct({
      routes: Schema.optionalKey(
        Schema.NullOr(
          Schema.Array(
            Schema.Struct({
              remote_id: Name.check(Schema.isPattern(/^[A-Za-z0-9]{1,256}$/)),
              rtt: Schema.optionalKey(Schema.String)
            })
          ).check(Schema.isMaxLength(10_000))
        )
      )
    })
  )
})

/** The routes of one server. */
export interface RoutesReading {
  readonly server: { readonly name: string; readonly id: string }
  /**
   * Round trip in ms by the id of the server at the other end: the least of several routes; undefined before the first
   * ping.
   */
  readonly routes: ReadonlyMap<string, number | undefined>
}

/** A group's replicas as its leader, or in its absence any replica, sees them. */
export interface ClusterReading {
  readonly leader: string | undefined
  /** Undefined before 2.10. */
  readonly raftGroup: string | undefined
  /** All but the leader. */
  readonly replicas: ReadonlyMap<string, ReplicaHealth>
}

/** A stream or consumer, and who holds it. */
export interface AssetReading {
  readonly name: string
  readonly consumerCount: number
  readonly lastSequence: number | undefined
  readonly cluster: ClusterReading
}

export interface AssetPage {
  readonly error: JetStreamError | undefined
  readonly total: number
  readonly assets: ReadonlyArray<AssetReading>
  readonly missing: ReadonlyArray<string>
}

const UserReply = Schema.Struct({ data: Schema.optionalKey(Schema.Struct({ account: Name })) })

/** The Raft state that one server has of a group, with servers by name. */
export interface RaftReading {
  readonly term: number
  readonly leader: string | undefined
  /** All but this server itself. */
  readonly peers: ReadonlyMap<string, ReplicaHealth>
}

const decoding = <A>(schema: Schema.Codec<A, unknown>) => {
  const decode = Schema.decodeUnknownResult(Schema.fromJsonString(schema))
  return (subject: string, text: string): Effect.Effect<A, ProtocolViolation> => {
    const result = decode(text)
    if (Result.isSuccess(result)) return Effect.succeed(result.success)
    const problem = result.failure.message.slice(0, 200).replaceAll(/\s+/gu, " ")
    return Effect.fail(new ProtocolViolation({ detail: `${subject}: ${problem}` }))
  }
}

const decodeInfo = decoding(InfoReply)
const decodeRoutesReply = decoding(RoutesReply)
const decodeList = decoding(ListReply)
const decodeRaft = decoding(RaftReply)
const decodeReplicasReply = decoding(ReplicasReply)
const decodeTermsReply = decoding(TermsReply)
const decodeUser = decoding(UserReply)

/** Reads which account a user belongs to. */
export const decodeAccount = (subject: string, text: string) =>
  Effect.map(decodeUser(subject, text), ({ data }) => data?.account)

export const decodeStepDown = decoding(ChangeReply)

/** Reads the information about a stream or consumer; no `cluster` means that the server is alone. */
export const decodeCluster = (subject: string, text: string) =>
  Effect.map(decodeInfo(subject, text), ({ cluster, error, state }) => ({
    error,
    lastSequence: state?.last_seq,
    cluster: cluster === undefined || cluster === null ? undefined : clusterOf(cluster)
  }))

/** Reads a page of streams or of consumers. */
export const decodePage = (subject: string, text: string): Effect.Effect<AssetPage, ProtocolViolation> =>
  Effect.map(decodeList(subject, text), ({ consumers, error, missing, streams, total = 0 }) => ({
    error,
    total,
    missing: missing ?? [],
    assets: (streams ?? consumers ?? []).map(assetOf)
  }))

/** Reads one server's report on one account. */
export const decodeReplicas = (subject: string, text: string) =>
  Effect.map(decodeReplicasReply(subject, text), ({ data, server }) => ({
    serverId: server.id,
    hasMetaLeader: (data.meta_cluster.leader ?? "") !== "",
    streams: (data.account_details[0].stream_detail ?? []).map((stream) => ({
      stream: assetOf(stream),
      consumers: (stream.consumer_detail ?? []).map(assetOf)
    }))
  }))

/** Reads `RAFTZ` for all groups of an account: their terms, by the name of the Raft group. */
export const decodeTerms = (subject: string, text: string) =>
  Effect.map(
    decodeTermsReply(subject, text),
    ({ data = {} }): ReadonlyMap<string, number> =>
      new Map(Object.values(data).flatMap((groups) => Object.entries(groups).map(([name, { term }]) => [name, term])))
  )

const assetOf = ({ cluster, config, name, state }: typeof Asset.Type): AssetReading => ({
  name: name ?? config?.name ?? "",
  consumerCount: state?.consumer_count ?? 0,
  lastSequence: state?.last_seq,
  cluster: clusterOf(cluster ?? {})
})

/** A server puts a sentence in place of a name that it has forgotten. */
const knownName = (name: string, leader = ""): string => {
  const id = /peerID: (\w+)/.exec(name)?.[1]
  return id === undefined ? name : nameOfPeer(id, [leader])
}

const clusterOf = ({ leader, raft_group, replicas }: Cluster): ClusterReading => ({
  leader: leader === "" ? undefined : leader,
  raftGroup: raft_group,
  replicas: new Map(
    (replicas ?? []).map(({ active, current = false, name, offline = false }) => [
      knownName(name, leader),
      {
        isCurrent: current,
        isOffline: offline,
        sinceContactMillis: active === undefined ? undefined : active / 1e6
      }
    ])
  )
})

/** Reads `RAFTZ` for one group; undefined when the server does not have it. `self` is the server's name. */
export const decodeRaftState = (
  subject: string,
  text: string,
  self: string
): Effect.Effect<RaftReading | undefined, ProtocolViolation> =>
  Effect.map(decodeRaft(subject, text), ({ data = {} }) => {
    const [state] = Object.values(data).flatMap((groups) => Object.values(groups))
    if (state === undefined) return undefined
    const peers = Object.entries(state.peers ?? {})
    const leaderId = state.leader ?? ""
    return {
      term: state.term,
      leader: leaderId === state.id ? self : peers.find(([id]) => id === leaderId)?.[1].name,
      peers: new Map(
        peers.map(([id, { last_seen = "", name }]) => [
          // A server does not know the name of a peer that it has no route to.
          name === "" ? nameOfPeer(id, [self]) : name,
          { isCurrent: true, isOffline: false, sinceContactMillis: goDurationMillis(last_seen) }
        ])
      )
    }
  })

export const decodeRoutes = (subject: string, text: string): Effect.Effect<RoutesReading, ProtocolViolation> =>
  Effect.map(decodeRoutesReply(subject, text), ({ data, server }) => {
    const routes = new Map<string, number | undefined>()
    for (const { remote_id, rtt = "" } of data?.routes ?? []) {
      const known = routes.get(remote_id)
      // That is what a route says until its first ping is answered.
      const millis = rtt === "0s" ? undefined : goDurationMillis(rtt)
      routes.set(remote_id, known === undefined || millis === undefined ? (millis ?? known) : Math.min(millis, known))
    }
    return { server, routes }
  })
