/** The options of the etcd driver: which clusters, how they are reached, and how long each call may take. */
import { duration, withDefault } from "@coterie/membership/internal/options"
import { Schema } from "effect"

import { count, engineGroups, engineOptionProblem, EngineTls } from "../optionFields.ts"

/** An etcd user; asked for a token once, and again when etcd forgot the token. */
export const EtcdAuth = Schema.Struct({
  username: Schema.NonEmptyString,
  password: Schema.RedactedFromValue(Schema.String)
})
export type EtcdAuth = typeof EtcdAuth.Type

/** Options of the etcd driver. */
export const EtcdOptions = Schema.Struct({
  /** Clusters, each of which is one group, by name and URL of the local member; at most 1000. Default none. */
  groups: engineGroups(EtcdAuth),
  /** Credentials for all groups. */
  auth: Schema.optionalKey(EtcdAuth),
  /** TLS for all groups. */
  tls: Schema.optionalKey(EngineTls),
  /** Timeout for reading the local member's status, including a token refresh. Default 5 s. */
  statusTimeout: duration("5 seconds"),
  /** Timeout of one probe of a member, including the wait for another probe of that member. Default 3 s. */
  probeTimeout: duration("3 seconds"),
  /** Timeout of a transfer. etcd has none of its own, and never responds if the target hangs. Default 10 s. */
  transferTimeout: duration("10 seconds"),
  /** How long to watch who leads after a transfer; keep it above twice `--election-timeout`. Default 15 s. */
  verifyWindow: duration("15 seconds"),
  /** Time between two checks of who leads. Default 100 ms. */
  verifyInterval: duration("100 millis"),
  /**
   * `rttRows` gives the mean since each member started, which needs no earlier reading but is slow to follow a change.
   * Default false.
   */
  rttSinceStart: withDefault(Schema.Boolean, false),
  /** Maximum size of a response in bytes, 1 KiB to 64 MiB. Default 1,048,576. */
  responseBytesMax: count(1_048_576, 1024, 67_108_864)
}).check(Schema.makeFilter(engineOptionProblem))
/** Options of the etcd driver, with defaults filled in. */
export type EtcdOptions = typeof EtcdOptions.Type
