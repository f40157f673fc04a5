/** The options of the Valkey engine: one schema holds the defaults and the ranges. */
import { EngineTls } from "@coterie/election/internal/redisConnection"
import { parseHostPort } from "@coterie/membership/internal/hostPort"
import { duration, timeProblem, withDefault, wrongOption } from "@coterie/membership/internal/options"
import { Duration, Schema } from "effect"

/** `host:port`, or the absolute path of a Unix socket. An IPv6 host stands in brackets. */
const Address = Schema.String.check(
  Schema.makeFilter((text) =>
    parseHostPort(text) === undefined && !text.startsWith("/")
      ? "expected an address such as 10.0.0.1:6379, valkey-1:6379 or [fd00::1]:6379"
      : undefined
  )
)

/** How to reach a Valkey or Redis Cluster, and how gently to move its slots. */
export const ValkeyOptions = Schema.Struct({
  /** Some of the cluster's nodes, 1 to 1000; the others are found through them. */
  nodes: Schema.Array(Address).check(Schema.isMinLength(1), Schema.isMaxLength(1000)),
  /** ACL user. Default: the server's default user. */
  username: Schema.optionalKey(Schema.String),
  password: Schema.optionalKey(Schema.RedactedFromValue(Schema.String)),
  /** TLS towards every node. Default: none. */
  tls: Schema.optionalKey(EngineTls),
  /** How long clients of a node may wait because of a move. At least 10 ms, default 150 ms. */
  pauseMax: duration("150 millis"),
  /** The part of `maxmemory` that no move may fill, 0 to 0.9. Default 0.1. */
  memoryReserve: withDefault(Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 0.9 })), 0.1),
  /**
   * For caches that always run at `maxmemory`: a primary with an eviction policy takes slots without room, and evicts
   * keys for them. Default false.
   */
  acceptEvictions: withDefault(Schema.Boolean, false),
  /** No job goes to a primary whose main thread is busy for more than this part of the time, 0 to 1. Default 0.8. */
  backpressureCpu: withDefault(Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1 })), 0.8),
  /** Whether to switch load statistics by slot on where they are off, also after a restart of a node. Default false. */
  enableSlotStats: withDefault(Schema.Boolean, false),
  /** Where those statistics are off, plan from keys and memory alone instead of failing. Default false. */
  acceptKeysOnly: withDefault(Schema.Boolean, false),
  /** Shortest time between two readings from which loads are computed. Default 5 s. */
  window: duration("5 seconds"),
  /**
   * How long moves wait for a cluster that is not ready, such as during a failover, before they are given up. Default 1
   * minute.
   */
  patience: duration("1 minute"),
  /** Deadline of one command, connecting included. Default 5 s. */
  timeout: duration("5 seconds")
}).check(
  Schema.makeFilter((options) =>
    Duration.toMillis(options.pauseMax) < 10
      ? wrongOption(options, "pauseMax", "must be at least 10 ms")
      : timeProblem(options)
  )
)
/** The options with every default filled in. */
export type ValkeyOptions = typeof ValkeyOptions.Type

/** The options as the cores read them. */
export const rulesOf = (options: ValkeyOptions) => ({
  ...options,
  pauseMaxMillis: Duration.toMillis(options.pauseMax)
})
