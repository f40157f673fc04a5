/** An operation has parts, which run one after the other: the drain, each group of an engine, and the Valkey servers. */
import { Schema } from "effect"

import { Blocker, Start } from "../responses.ts"

/** `check` changes nothing, `act` takes the next step, `undo` the next step of a cancel. */
export const Mode = Schema.Literals(["check", "act", "undo"])
/** What a part is asked to do. */
export type Mode = typeof Mode.Type

/** What a part found in one fresh reading, and what it did. */
export const PartReport = Schema.Struct({
  /** The steps that remain. */
  steps: Schema.Array(Schema.String),
  blockers: Schema.Array(Blocker),
  warnings: Schema.Array(Schema.String),
  isDone: Schema.Boolean,
  /** Whether what leaves answers, is silent, or is no longer listed; absent when that is not known. */
  presence: Schema.optional(Schema.Literals(["answers", "silent", "removed"])),
  waitsFor: Schema.optional(Schema.String),
  etaMs: Schema.optional(Schema.Finite),
  start: Schema.optional(Start),
  /** The change that was sent, and what the engine said. */
  sent: Schema.optional(
    Schema.Struct({
      summary: Schema.String,
      outcome: Schema.Literals(["Accepted", "NotYet", "Refused", "Unknown"]),
      detail: Schema.optional(Schema.String)
    })
  )
})
/** What a part found and did. */
export type PartReport = typeof PartReport.Type

/** A part that is not done, and has nothing else to say. */
export const pending: PartReport = { steps: [], blockers: [], warnings: [], isDone: false }

/** A part that cannot go on. */
export const blocked = (problem: string, remedy: string): PartReport => ({
  ...pending,
  blockers: [{ problem, remedy }]
})
