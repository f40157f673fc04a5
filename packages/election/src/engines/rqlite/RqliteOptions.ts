/** The options of the rqlite driver: which groups, how they are reached, and how long each call may take. */
import { duration, withDefault } from "@coterie/membership/internal/options"
import { Schema } from "effect"

import { count, engineGroups, engineOptionProblem, EngineOrigin, EngineTls } from "../optionFields.ts"

/** HTTP Basic credentials; the user needs rqlite's permissions `status`, `ready` and `leader-ops`. */
export const RqliteAuth = Schema.Struct({
  /** Without a colon, which Basic authentication cannot carry. */
  username: Schema.NonEmptyString.check(Schema.isPattern(/^[^:]*$/)),
  password: Schema.RedactedFromValue(Schema.String)
})
/** HTTP Basic credentials. */
export type RqliteAuth = typeof RqliteAuth.Type

/**
 * Discovers groups in the files `<folder>/<any>/cluster-state.json`, which are read at every `list`. Each holds `{
 * namespace_name, local_ports: { rqlite_http_port } }`, or the same in camel case.
 */
const RqliteDiscovery = Schema.Struct({
  folder: Schema.NonEmptyString,
  /** Scheme and host of the nodes that the records name by port. Default `http://127.0.0.1`. */
  origin: withDefault(EngineOrigin, "http://127.0.0.1"),
  /**
   * Maximum number of directories to search, in order of name: 1 to 100,000. Further ones are counted and skipped.
   * Default 1000.
   */
  recordsMax: count(1000, 1, 100_000),
  /** Size of one record, 64 B to 16 MiB; a larger one is counted and skipped. Default 64 KiB. */
  recordBytesMax: count(65_536, 64, 16_777_216)
})
export type RqliteDiscovery = typeof RqliteDiscovery.Type

/** Options of the rqlite driver. Without `groups` or `discovery`, it has no groups. */
export const RqliteOptions = Schema.Struct({
  /** Groups by name and URL, at most 1000. Default none. */
  groups: engineGroups(RqliteAuth),
  /** Further groups from records in a data directory; a name in `groups` wins. */
  discovery: Schema.optionalKey(RqliteDiscovery),
  /** Credentials for all groups. */
  auth: Schema.optionalKey(RqliteAuth),
  /** TLS for all groups. */
  tls: Schema.optionalKey(EngineTls),
  /** Timeout of `GET /status`. Default 5 s. */
  statusTimeout: duration("5 seconds"),
  /**
   * Timeout of `GET /nodes`; rqlite itself gets 4/5 of it, so that a hung node does not fail the whole request. Default
   * 5 s.
   */
  nodesTimeout: duration("5 seconds"),
  /** Timeout of one probe of a replica, including the wait for another probe of that replica. Default 3 s. */
  probeTimeout: duration("3 seconds"),
  /**
   * Timeout of `POST /leader`. Keep it above rqlite's `-raft-election-timeout`, which ends a stuck transfer. Default 10
   * s.
   */
  transferTimeout: duration("10 seconds"),
  /** How long to watch who leads after a transfer; twice the election timeout when that is longer. Default 15 s. */
  verifyWindow: duration("15 seconds"),
  /** Time between two checks of who leads. Default 100 ms. */
  verifyInterval: duration("100 millis"),
  /** Maximum size of a response in bytes, 1 KiB to 64 MiB. Default 1,048,576. */
  responseBytesMax: count(1_048_576, 1024, 67_108_864)
}).check(Schema.makeFilter(engineOptionProblem))
/** Options of the rqlite driver, with defaults filled in. */
export type RqliteOptions = typeof RqliteOptions.Type
