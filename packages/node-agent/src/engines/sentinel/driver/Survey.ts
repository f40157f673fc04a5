/**
 * What servers outside a Cluster, and their Sentinels, say about themselves and each other. Recordings keep it, so add
 * only optional fields.
 */
import { MemberSilence } from "@coterie/election"
import { Schema } from "effect"

import { Refusal, ServerStatus } from "../../valkey/driver/ClusterSurvey.ts"

const Instance = Schema.Struct({
  address: Schema.String,
  /** A server's run id, or a Sentinel's own id; empty until it has answered. */
  id: Schema.String,
  /** Such as `s_down`, `o_down`, `disconnected` and `failover_in_progress`. */
  flags: Schema.Array(Schema.String),
  /** With `s_down`: for how long it has had that flag. */
  downMillis: Schema.optional(Schema.Finite),
  /** A replica's `replica-priority`. */
  priority: Schema.optional(Schema.Finite)
})
/** A server or another Sentinel, as a Sentinel sees it. That can be 10 s old. */
export type Instance = typeof Instance.Type

const Watch = Schema.Struct({
  name: Schema.String,
  primary: Instance,
  /** Rises with each failover. */
  epoch: Schema.Finite,
  quorum: Schema.Finite,
  downAfterMillis: Schema.Finite,
  replicas: Schema.Array(Instance),
  /** The others that watch this primary, dead ones included. */
  sentinels: Schema.Array(Instance)
})
/** What one Sentinel knows about one primary. */
export type Watch = typeof Watch.Type

const SentinelStatus = Schema.Struct({
  /** It keeps this id over restarts. */
  id: Schema.String,
  runId: Schema.String,
  version: Schema.String,
  /** Its `availability-zone`. */
  zone: Schema.optional(Schema.String),
  isTilted: Schema.Boolean,
  watches: Schema.Array(Watch),
  /**
   * The users as which the other Sentinels log in here, and whether each may ask for a vote. Absent if that could not
   * be read.
   */
  peerUsers: Schema.optional(Schema.Array(Schema.Struct({ name: Schema.String, mayVote: Schema.Boolean }))),
  refusals: Schema.optional(Schema.Array(Refusal)),
  /** The optional commands that it refused for lack of a permission. */
  denied: Schema.optional(Schema.Array(Schema.String))
})
/** What a Sentinel says. */
export type SentinelStatus = typeof SentinelStatus.Type

/** One process, with either its answer or its failure. */
export interface Surveyed<Answer> {
  readonly address: string
  /** Other addresses at which the same process answered. */
  readonly aliases: ReadonlyArray<string>
  readonly answer?: Answer | undefined
  readonly failure?: MemberSilence | undefined
}

const surveyed = <Answer extends Schema.Top>(answer: Answer) =>
  Schema.Array(
    Schema.Struct({
      address: Schema.String,
      aliases: Schema.Array(Schema.String),
      answer: Schema.optional(answer),
      failure: Schema.optional(MemberSilence)
    })
  )

const Claim = Schema.Struct({ server: Schema.String, group: Schema.String, primary: Schema.String })
/** Some Sentinel counts the server as a member of this group. */
export type Claim = typeof Claim.Type

const Survey = Schema.Struct({
  servers: surveyed(ServerStatus),
  sentinels: surveyed(SentinelStatus),
  /** The groups that Sentinels have named at each server which has more listeners than known Sentinels. */
  claims: Schema.optional(Schema.Array(Claim)),
  /** Sentinels may watch the servers, but none could be found: listening for them was `denied`, or they were `silent`. */
  unheard: Schema.optional(Schema.Literals(["denied", "silent"]))
})
/** The servers and Sentinels at one moment. */
export type Survey = typeof Survey.Type

/** All that the diagnosis of servers outside a Cluster rests on. */
export const SentinelInspection = Schema.Struct({
  ...Survey.fields,
  /** A survey from at least 1.2 s before, if that one left a doubt. */
  earlier: Schema.optional(Survey)
})
/** All that the diagnosis of servers outside a Cluster rests on. */
export type SentinelInspection = typeof SentinelInspection.Type
