/**
 * What the API says about a rolling restart. Agents of different releases store and exchange these shapes: add only
 * optional fields.
 */
import { EngineReading } from "@coterie/election"
import { Schema } from "effect"

import { RestartProgress } from "../drain/intents/Turn.ts"

export type { RestartProgress }

const Names = Schema.Array(Schema.String)

/** A member of the engines, as a restart needs to know it. */
export const RestartNode = Schema.Struct({
  name: Schema.String,
  aliases: Names,
  /** On a platform, the node that runs this replica. Its replicas share one turn. */
  platformNode: Schema.optional(Schema.String),
  /** The same for all nodes of a host. */
  host: Schema.optional(Schema.String),
  /** Its own spelling of `host`, if that differs. */
  advertisedHost: Schema.optional(Schema.String),
  zone: Schema.optional(Schema.String),
  port: Schema.optional(Schema.String),
  answers: Schema.Boolean,
  /** Differs after each start of its process. Absent while it is unreachable, or if its engine does not tell. */
  runId: Schema.optional(Schema.String),
  /** Why it is not back in service; absent when it answers and is caught up. */
  trouble: Schema.optional(Schema.String),
  /** How many groups it leads. */
  leadCount: Schema.Natural,
  /** Empty. The command line of 2.0 requires the list, but does not read it. */
  transfers: Schema.optional(Schema.Array(Schema.Json)),
  /** The live agent beside it. */
  agent: Schema.optional(
    Schema.Struct({
      id: Schema.String,
      isLeader: Schema.Boolean,
      /** It has run for long enough to vote again. */
      isSettled: Schema.Boolean,
      /** False where a drain would move data, such as slots. */
      isDrainable: Schema.Boolean
    })
  )
})
export type RestartNode = typeof RestartNode.Type

/** How the agents hand a group over. */
const GroupRoute = Schema.Struct({
  /** The group's kind and name. */
  title: Schema.String,
  /** Its name at the route that transfers groups. Absent if the engine's session hands it over. */
  id: Schema.optional(Schema.String),
  /** The leaders that can hand it over, if not all can. */
  from: Schema.optional(Names),
  choosesSuccessor: Schema.optional(Schema.Boolean)
})

/** What a restart plans with. */
export const RestartFacts = Schema.Struct({
  /** Of all engines together. */
  reading: EngineReading,
  routes: Schema.Array(GroupRoute),
  /** The members whose agents are draining. */
  draining: Names,
  obstacle: Schema.optional(Schema.String),
  /** How long before the request the reading may have learnt something. */
  lagMs: Schema.optional(Schema.Finite)
})
export type RestartFacts = typeof RestartFacts.Type

/** Asks the engine's session to hand a group over, or with `dryRun` whether it would. */
export const HandOverRequest = Schema.Struct({
  title: Schema.String,
  to: Schema.String,
  dryRun: Schema.Boolean,
  acceptUnchecked: Schema.optional(Schema.Boolean),
  /** The codes of the findings that the operator accepts. */
  ignore: Schema.optional(Names)
})

/** Who leads after the handover, or what its dry run could not check, or why it failed. */
export const HandOverReport = Schema.Struct({
  schema: Schema.Literal("hand-over/v1"),
  leader: Schema.optional(Schema.String),
  unchecked: Schema.optional(Names),
  warnings: Schema.optional(Names),
  failure: Schema.optional(
    Schema.Struct({ kind: Schema.Literals(["refused", "notNow", "unknown"]), detail: Schema.String })
  )
})

/** All members, from a reading that is about a second old. */
export const RestartNodesReport = Schema.Struct({
  schema: Schema.Literal("restart-nodes/v1"),
  nodes: Schema.Array(RestartNode),
  /** Only on request. */
  facts: Schema.optional(RestartFacts)
})

/** A restart that is not finished. */
export const Unfinished = Schema.Struct({
  ...RestartProgress.fields,
  by: Schema.String,
  /** For how many ms its command line has not been heard; absent once that has stopped. */
  silentMs: Schema.optional(Schema.Finite)
})
export type Unfinished = typeof Unfinished.Type

/** The restart that is in progress or has stopped halfway, if there is one. */
export const RestartReport = Schema.Struct({
  schema: Schema.Literal("restart/v1"),
  unfinished: Schema.optional(Unfinished)
})

/** A random id that one run of the command line gives itself. */
const Runner = Schema.NonEmptyString.check(Schema.isMaxLength(64))

/** Asks for the turn to restart these nodes. */
export const Claim = Schema.Struct({ runner: Runner, nodes: Names })

/** Keeps the turn, or with `stops` gives it up. A restart without nodes left is forgotten. */
export const Renewal = Schema.Struct({
  runner: Runner,
  progress: Schema.optional(RestartProgress),
  stops: Schema.optional(Schema.Boolean)
})
/** Keeps the turn, or gives it up. */
export type Renewal = typeof Renewal.Type
