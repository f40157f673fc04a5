/**
 * All that the servers of a NATS cluster answered in one inspection. Recordings hold it, so a later version may only
 * add optional fields.
 */
import { MemberSilence } from "@coterie/election"
import { Validity } from "@coterie/election/driver"
import { Schema } from "effect"

import { ServerInfo } from "./greeting.ts"
import { AccountReport, Consumer, HealthReport, JetStreamReport, ServerReport, Stream } from "./reports.ts"

const Text = Schema.String

const Contact = Schema.Struct({
  address: Text,
  /** What the server there said about itself. A server says that before it checks credentials. */
  info: Schema.optional(ServerInfo),
  /** Why no client can use it. */
  silence: Schema.optional(MemberSilence)
})
/** What came of connecting to one address. */
export type Contact = typeof Contact.Type

const listingOf = <A extends Schema.Top>(asset: A) =>
  Schema.Struct({
    found: Schema.Array(asset),
    /** Those that said nothing about themselves. */
    silent: Schema.Array(Text),
    /** Why a server cannot run them, by name. */
    unsupported: Schema.Record(Text, Text)
  })
/** A stream's consumers, or the account's streams. */
export type Listing<A> = ReturnType<typeof listingOf<Schema.Schema<A>>>["Type"]

const ListFailure = Schema.Struct({
  failure: Schema.Literals(["noMetaLeader", "noAnswer", "noTime", "noJetStream", "forbidden", "deleted"]),
  detail: Text
})
/** Why the account's streams, or a stream's consumers, were not listed. */
export type ListFailure = typeof ListFailure.Type

const SystemReports = Schema.Struct({
  jetStream: Schema.Array(JetStreamReport),
  servers: Schema.Array(ServerReport),
  health: Schema.Array(HealthReport)
})
/** What the system account shows. */
export type SystemReports = typeof SystemReports.Type

const JetStreamAnswers = Schema.Struct({
  streams: Schema.Union([listingOf(Stream), ListFailure]),
  /** By stream. With `system`, only of streams that have a consumer which no server reports. */
  consumers: Schema.ReadonlyMap(Text, Schema.Union([listingOf(Consumer), ListFailure])),
  /** The name of the own account, and its limits, where the user may ask. */
  account: Schema.optional(Text),
  limits: Schema.optional(AccountReport),
  system: Schema.optional(SystemReports)
})
/** What JetStream answered by way of one server. */
export type JetStreamAnswers = typeof JetStreamAnswers.Type

const NatsPoll = Schema.Struct({
  /** The server by way of which JetStream was asked; undefined if none answers. */
  entry: Schema.optional(ServerInfo),
  /** The client addresses; the first is the one that was given. */
  contacts: Schema.Array(Contact),
  ...JetStreamAnswers.fields,
  /** By server id: the ids of the servers whose replies reach it. Servers that could not be asked are missing. */
  heardBy: Schema.optional(Schema.ReadonlyMap(Text, Schema.ReadonlySet(Text))),
  /** The optional requests that were denied, such as `HEALTHZ`. Absent in older recordings. */
  denied: Schema.optional(Schema.Array(Text)),
  /** The driver has credentials for the system account. */
  hasSystemLogin: Schema.optional(Schema.Boolean),
  /** The address that each server had in earlier inspections, by name; undefined if that was never known. */
  remembered: Schema.ReadonlyMap(Text, Schema.UndefinedOr(Text))
})
/** What the servers answered at their client ports. */
export type NatsPoll = typeof NatsPoll.Type

const PortSearch = Schema.Struct({
  /** The configured routes. A port with TLS shows its chain, and any other its greeting. */
  routes: Schema.Array(Schema.Struct({ ...Contact.fields, chain: Schema.Array(Validity) })),
  /** The client ports that were guessed beside them. */
  clients: Schema.Array(Contact),
  timeoutMillis: Schema.Finite
})
/** What answers at the ports that the servers' configuration names. */
export type PortSearch = typeof PortSearch.Type

export const NatsSurvey = Schema.Struct({
  /** By the clock here, in ms since 1970. */
  atMillis: Schema.Finite,
  look: NatsPoll,
  /** It was taken with `readsData`, as by `check`. */
  isThorough: Schema.optional(Schema.Boolean),
  /** Only while servers or routes are missing, or to read the routes' certificates. */
  search: Schema.optional(PortSearch),
  /** A second reading one second later, if the first cannot tell a fault from a change that is in progress. */
  later: Schema.optional(NatsPoll)
})
export type NatsSurvey = typeof NatsSurvey.Type
