/** The stored intent of a rolling restart. Agents of different releases read it: add only optional fields. */
import { Schema } from "effect"

const Names = Schema.Array(Schema.String)

/** A value that a node must have before the restart goes on. */
const RequiredSetting = Schema.Struct({ node: Schema.String, setting: Schema.String, value: Schema.String })
export type RequiredSetting = typeof RequiredSetting.Type

export const RestartProgress = Schema.Struct({
  done: Names,
  left: Names,
  /** The agent that is to be drained now. */
  drain: Schema.optional(Schema.String),
  /** Further agents that stop in the same turn. */
  alsoDrain: Schema.optional(Names),
  /** Every name of the nodes whose turn it is. The agents give them nothing. */
  inTurn: Schema.optional(Names),
  /** A hash of the command, which may hold a secret. Only the same command continues the restart. */
  command: Schema.optional(Schema.String),
  /** By group, the original leader, to which it returns at the end. */
  homes: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  /** The settings that protected data until their nodes restarted. */
  requiredSettings: Schema.optional(Schema.Array(RequiredSetting)),
  /**
   * The node whose command has begun, as it was before. Until it is done it may go down at any time, so no other node
   * has a turn.
   */
  started: Schema.optional(
    Schema.Struct({
      node: Schema.String,
      runId: Schema.optional(Schema.String),
      agent: Schema.optional(Schema.String),
      /** Once the command has ended with 0: the run id that each node of the turn had before. */
      succeeded: Schema.optional(Schema.Record(Schema.String, Schema.String))
    })
  )
})
export type RestartProgress = typeof RestartProgress.Type

export const Turn = Schema.Struct({
  progress: RestartProgress,
  by: Schema.String,
  /** Absent once it has given up. A runner that only failed to renew may go on, unless another has claimed the turn. */
  runner: Schema.optional(Schema.String),
  isRunning: Schema.Boolean,
  /** The agent whose drain is this restart's own, and ends with it. */
  drained: Schema.optional(Schema.String),
  alsoDrained: Schema.optional(Names)
})
/** Whose turn it is to restart nodes. */
export type Turn = typeof Turn.Type

/** The drains that the restart has ordered. They end with it. */
export const ownDrains = (turn: Turn | null): ReadonlyArray<string> =>
  [turn?.drained ?? [], turn?.alsoDrained ?? []].flat()

/** A node whose command has begun may go down at any time, so its turn outlasts a restart that has stopped. */
export const namesInTurn = (turn: Turn | null): ReadonlyArray<string> =>
  turn !== null && (turn.isRunning || turn.progress.started !== undefined) ? (turn.progress.inTurn ?? []) : []
