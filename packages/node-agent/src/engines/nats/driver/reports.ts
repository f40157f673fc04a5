/**
 * What NATS servers report about their streams, consumers, limits and health. A field that older servers lack is
 * optional.
 */
import { Option, Schema } from "effect"

const Text = Schema.String
const optional = Schema.optionalKey
const listOf = <S extends Schema.Top>(item: S) => optional(Schema.NullOr(Schema.Array(item)))

/** The name of a server, an account or a Raft group. */
export const Name = Text.check(Schema.isMaxLength(256))

/** Why JetStream refuses a request. */
export const ApiError = Schema.Struct({
  code: Schema.Int,
  err_code: optional(Schema.Int),
  description: optional(Text)
})

/** The answer to a step-down, or to a change of members. */
export const ChangeReply = Schema.Struct({ error: optional(ApiError), success: optional(Schema.Boolean) })

const Peer = Schema.Struct({
  name: Name,
  peer: optional(Text),
  current: optional(Schema.Boolean),
  offline: optional(Schema.Boolean),
  /** Nanoseconds since the leader heard from it; 0 if it never did. */
  active: optional(Schema.Finite),
  lag: optional(Schema.Finite)
})
/** A replica as its leader sees it. */
export type Peer = typeof Peer.Type

/** The replicas of a stream or consumer. */
export const Cluster = Schema.Struct({
  name: optional(Text),
  leader: optional(Name),
  raft_group: optional(Name),
  /** From 2.12 on. */
  leader_since: optional(Text),
  replicas: optional(Schema.NullOr(Schema.Array(Peer).check(Schema.isMaxLength(1000)))),
  /** From 2.15 on, present while the stream moves. */
  desired: optional(Schema.Struct({ name: optional(Text) }))
})
export type Cluster = typeof Cluster.Type

/**
 * `active` is in nanoseconds, and -1 before the first contact. `seq` is the origin's last sequence that was copied;
 * older servers lack it.
 */
const Source = Schema.Struct({
  name: Text,
  external: optional(Schema.NullOr(Schema.Struct({ api: optional(Text) }))),
  seq: optional(Schema.Finite),
  lag: optional(Schema.Finite),
  active: optional(Schema.Finite),
  error: optional(ApiError)
})

const Progress = Schema.Struct({
  consumer_seq: optional(Schema.Finite),
  stream_seq: Schema.Finite,
  last_active: optional(Text)
})

/** A consumer, in a list, in a server's report, or as the answer to `CONSUMER.INFO`. */
export const Consumer = Schema.Struct({
  name: Text,
  config: optional(
    Schema.Struct({
      name: optional(Text),
      durable_name: optional(Text),
      inactive_threshold: optional(Schema.Finite),
      max_ack_pending: optional(Schema.Finite),
      mem_storage: optional(Schema.Boolean)
    })
  ),
  created: optional(Text),
  /** The time of the answer. */
  ts: optional(Text),
  delivered: optional(Progress),
  ack_floor: optional(Progress),
  num_redelivered: optional(Schema.Finite),
  num_ack_pending: optional(Schema.Finite),
  num_pending: optional(Schema.Finite),
  paused: optional(Schema.Boolean),
  cluster: optional(Schema.NullOr(Cluster))
})
/** A consumer, in a list or in a server's report. */
export type Consumer = typeof Consumer.Type

/** A stream, in a list, in a server's report, or as the answer to `STREAM.INFO`. */
export const Stream = Schema.Struct({
  config: Schema.Struct({
    name: Text,
    num_replicas: Schema.Int,
    subjects: listOf(Text),
    storage: optional(Text),
    discard: optional(Text),
    max_consumers: optional(Schema.Finite),
    max_msgs: optional(Schema.Finite),
    max_bytes: optional(Schema.Finite),
    retention: optional(Text),
    max_age: optional(Schema.Finite),
    allow_msg_ttl: optional(Schema.Boolean),
    deny_delete: optional(Schema.Boolean),
    sealed: optional(Schema.Boolean),
    placement: optional(Schema.NullOr(Schema.Struct({ tags: listOf(Text) })))
  }),
  state: Schema.Struct({
    first_seq: optional(Schema.Finite),
    first_ts: optional(Text),
    last_seq: Schema.Finite,
    last_ts: optional(Text),
    messages: optional(Schema.Finite),
    bytes: optional(Schema.Finite),
    consumer_count: optional(Schema.Int),
    lost: optional(Schema.NullOr(Schema.Struct({ msgs: listOf(Schema.Finite) })))
  }),
  cluster: optional(Schema.NullOr(Cluster)),
  created: optional(Text),
  /** The time of the answer, in a list. */
  ts: optional(Text),
  mirror: optional(Schema.NullOr(Source)),
  sources: listOf(Schema.NullOr(Source)),
  consumer_detail: listOf(Consumer)
})
/** A stream, in a list or in a server's report. */
export type Stream = typeof Stream.Type

const page = {
  error: optional(ApiError),
  total: optional(Schema.Int),
  /** Names of those that did not answer in time, or whose servers are all offline. */
  missing: listOf(Text),
  /** Why a server cannot run them, by name. */
  offline: optional(Schema.NullOr(Schema.Record(Text, Text)))
}

/** A page of `STREAM.LIST` or `CONSUMER.LIST`. */
export const ListPage = Schema.Struct({ ...page, streams: listOf(Stream), consumers: listOf(Consumer) })
export type ListPage = typeof ListPage.Type

const usage = {
  memory: optional(Schema.Finite),
  storage: optional(Schema.Finite),
  reserved_memory: optional(Schema.Finite),
  reserved_storage: optional(Schema.Finite)
}
const byteLimits = { max_memory: optional(Schema.Finite), max_storage: optional(Schema.Finite) }

const tier = {
  ...usage,
  streams: optional(Schema.Finite),
  limits: optional(
    Schema.Struct({
      ...byteLimits,
      max_streams: optional(Schema.Finite),
      max_consumers: optional(Schema.Finite)
    })
  )
}

/** The answer to `$JS.API.INFO`. Tiers are named by their number of replicas: R1, R3. */
export const AccountReport = Schema.Struct({
  ...tier,
  tiers: optional(Schema.NullOr(Schema.Record(Text, Schema.Struct(tier))))
})
/** The answer to `$JS.API.INFO`. */
export type AccountReport = typeof AccountReport.Type

const Server = Schema.Struct({
  name: Text,
  /** New at each start. */
  id: optional(Text),
  ver: optional(Text),
  cluster: optional(Text),
  domain: optional(Text),
  tags: listOf(Text),
  time: optional(Text)
})

/** One server's answer to `JSZ`. */
export const JetStreamReport = Schema.Struct({
  server: Server,
  data: Schema.Struct({
    ...usage,
    disabled: optional(Schema.Boolean),
    /** Its Raft groups, the meta group included. */
    ha_assets: optional(Schema.Finite),
    config: optional(
      Schema.Struct({
        ...byteLimits,
        store_dir: optional(Text),
        /** In nanoseconds. */
        sync_interval: optional(Schema.Finite),
        sync_always: optional(Schema.Boolean),
        unique_tag: optional(Text)
      })
    ),
    limits: optional(
      Schema.Struct({ max_ha_assets: optional(Schema.Finite), max_ack_pending: optional(Schema.Finite) })
    ),
    meta_cluster: optional(
      Schema.Struct({
        ...Cluster.fields,
        peer: optional(Text),
        cluster_size: optional(Schema.Int),
        /** From 2.15 on. Below a majority during a rescue. */
        quorum_needed: optional(Schema.Int),
        pending: optional(Schema.Finite)
      })
    ),
    /** An account's `reserved_` fields are its limits as this server has them: 2^64 for none, and 0 with tiers. */
    account_details: listOf(Schema.Struct({ id: Text, ...usage, stream_detail: listOf(Stream) }))
  })
})
export type JetStreamReport = typeof JetStreamReport.Type

const Listener = Schema.Struct({ port: optional(Schema.Int) })

/** One server's answer to `VARZ`. */
export const ServerReport = Schema.Struct({
  server: Server,
  data: Schema.Struct({
    host: Text,
    port: Schema.Int,
    start: optional(Text),
    config_load_time: optional(Text),
    connections: optional(Schema.Finite),
    max_connections: optional(Schema.Finite),
    /** How many other servers it has routes to. */
    remotes: optional(Schema.Finite),
    leafnodes: optional(Schema.Finite),
    leaf: optional(Schema.Struct({ remotes: listOf(Schema.Struct({ local_account: optional(Text) })) })),
    websocket: optional(Listener),
    mqtt: optional(Listener),
    gateway: optional(Listener),
    slow_consumers: optional(Schema.Finite),
    slow_consumer_stats: optional(Schema.NullOr(Schema.Struct({ routes: optional(Schema.Finite) }))),
    /** Present where accounts come from a resolver. */
    trusted_operators_claim: listOf(Schema.Struct({ name: optional(Text) })),
    /** From 2.12 on. */
    tls_cert_not_after: optional(Text),
    cluster: Schema.Struct({
      addr: optional(Text),
      cluster_port: optional(Schema.Int),
      urls: listOf(Text),
      tls_required: optional(Schema.Boolean)
    })
  })
})
export type ServerReport = typeof ServerReport.Type

/** One server's answer to `STATZ`, of which only the sender matters. */
export const RollCallReply = Schema.Struct({ server: Server })

/** One server's answer to `HEALTHZ`. */
export const HealthReport = Schema.Struct({
  server: Server,
  data: Schema.Struct({ errors: listOf(Schema.Struct({ error: optional(Text) })) })
})
export type HealthReport = typeof HealthReport.Type

/** Reads an answer; undefined if it has another form. */
export const decoderOf = <A>(schema: Schema.Codec<A, unknown>): ((text: string) => A | undefined) => {
  const decode = Schema.decodeUnknownOption(Schema.fromJsonString(schema))
  return (text) => Option.getOrUndefined(decode(text))
}
