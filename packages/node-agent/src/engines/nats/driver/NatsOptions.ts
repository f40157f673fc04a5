/** The options of the NATS driver: the local server, the credentials, and the timeouts. */
import { count, EngineTls } from "@coterie/election/driver"
import { duration, timeProblem, withDefault } from "@coterie/membership/internal/options"
import { Schema } from "effect"

/** A server's client address, such as `nats://127.0.0.1:4222`; no path, no user name. Port 4222 unless given. */
const NatsUrl = Schema.String.check(
  Schema.makeFilter((text) => {
    const url = URL.canParse(text) ? new URL(text) : undefined
    const isAddress =
      url !== undefined &&
      /^(nats|tls):$/.test(url.protocol) &&
      url.hostname !== "" &&
      /^(nats|tls):\/\/[^/@?#]+\/?$/.test(text)
    return isAddress ? undefined : "expected a nats or tls address such as nats://127.0.0.1:4222"
  })
)

/** Who asks: a user with a password, a token, or the text of a credentials file with a JWT and its key. */
export const NatsAuth = Schema.Union([
  Schema.Struct({ username: Schema.NonEmptyString, password: Schema.RedactedFromValue(Schema.String) }),
  Schema.Struct({ token: Schema.RedactedFromValue(Schema.NonEmptyString) }),
  Schema.Struct({ credentials: Schema.RedactedFromValue(Schema.NonEmptyString) })
])
export type NatsAuth = typeof NatsAuth.Type

/** Options of the NATS driver. One driver serves one local server and one account. */
export const NatsOptions = Schema.Struct({
  /** The local server. */
  url: NatsUrl,
  /**
   * Further servers of the cluster, at most 1000, for probes of those that the local server does not advertise. Default
   * none.
   */
  servers: withDefault(Schema.Array(NatsUrl).check(Schema.isMaxLength(1000)), []),
  /** The account whose streams and consumers are the groups. Without it, many servers use a default user. */
  auth: Schema.optionalKey(NatsAuth),
  /** The system account: adds terms, and the group `meta`. */
  system: Schema.optionalKey(NatsAuth),
  /** TLS for all servers. Without it, the driver uses TLS if a server offers it, and trusts the public CAs. */
  tls: Schema.optionalKey(EngineTls),
  /** Whether replicated consumers are groups too, beside streams. Default true. */
  consumers: withDefault(Schema.Boolean, true),
  /** Maximum number of groups, 1 to 100,000; further groups are left out, and reported in `skipped`. Default 5000. */
  groupsMax: count(5000, 1, 100_000),
  /** Timeout for reading a group's status, including the time to connect. Default 5 s. */
  statusTimeout: duration("5 seconds"),
  /** Timeout of one probe of a server. If the probe has to connect first, that may take as long again. Default 3 s. */
  probeTimeout: duration("3 seconds"),
  /** How long to wait for the response to a step-down. JetStream sends none if the group has no leader. Default 5 s. */
  transferTimeout: duration("5 seconds"),
  /** How long to watch who leads after a step-down; an election takes 4 s to 9 s. Default 15 s. */
  verifyWindow: duration("15 seconds"),
  /** Time between two checks of who leads. Default 100 ms. */
  verifyInterval: duration("100 millis"),
  /** Maximum size of a response in bytes, 1 KiB to 64 MiB. Default 1,048,576. */
  responseBytesMax: count(1_048_576, 1024, 67_108_864)
}).check(Schema.makeFilter((options) => timeProblem(options)))
/** Options of the NATS driver, with defaults filled in. */
export type NatsOptions = typeof NatsOptions.Type
