/** What happens while slots move, for people to follow. */
import { Schema } from "effect"

const job = {
  /** Address of the primary that gives the slots. */
  from: Schema.String,
  /** Address of the primary that gets them. */
  to: Schema.String,
  /** For people, such as `0-99, 105`. */
  slots: Schema.String,
  count: Schema.Int,
  keys: Schema.Int
}

/** Something that happened while slots moved. */
export const ValkeyEvent = Schema.TaggedUnion({
  /** A server was told to hand slots over. */
  MigrationStarted: job,
  /** Most primaries name the new owner. `pauseMillis` is the longest time that clients of the source waited. */
  MigrationCompleted: { ...job, tookMillis: Schema.Finite, pauseMillis: Schema.Finite },
  /** The slots stay for now; they are tried again until `patience` has passed. */
  MigrationFailed: { ...job, detail: Schema.String },
  /** Nothing moves until this passes. */
  Waiting: { reason: Schema.String }
})
/** Something that happened while slots moved. */
export type ValkeyEvent = typeof ValkeyEvent.Type
