/**
 * How `coterie decommission` takes a node out of an engine. Agents of different releases exchange these shapes: add
 * only optional fields.
 */
import type { ChangeOutcome } from "@coterie/election"
import { type Effect, Schema } from "effect"

import type { GroupInReading } from "./core/mayLead.ts"

const Lines = Schema.Array(Schema.String)

/** What the operator allows; a repeated request may allow more. */
export const Consent = Schema.Struct({
  /** What does not answer on the node is gone for good. */
  isDead: Schema.optional(Schema.Boolean),
  /** Fewer than three voters or primaries may be left, and fewer copies than wanted. */
  allowsFewer: Schema.optional(Schema.Boolean),
  /** Streams that depend on a dead NATS server may be lost. */
  acceptsLoss: Schema.optional(Schema.Boolean),
  /** The operation goes on although a fact that it depends on cannot be read. */
  acceptsUnchecked: Schema.optional(Schema.Boolean)
})
export type Consent = typeof Consent.Type

/** Something that forbids the next change, and what to do about it. */
export const Blocker = Schema.Struct({ problem: Schema.String, remedy: Schema.String })
export type Blocker = typeof Blocker.Type

/** The command that the operator must run on the new node. */
export const Start = Schema.Struct({ name: Schema.String, command: Lines, notes: Lines })

/** `check` changes nothing, `act` takes the next step, `undo` the next step of a cancel. */
export const Mode = Schema.Literals(["check", "act", "undo"])
export type Mode = typeof Mode.Type

/** What a `MemberRemover` found in one fresh reading, and what it did. */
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

/**
 * The intent of an engine whose shards own slots. `decommission` reads it too, to know whether the drain must move
 * slots.
 */
export const ServersIntent = Schema.Struct({
  servers: Lines,
  isWholeShard: Schema.Boolean,
  /** For a whole shard: the operator must stop these servers when the cluster no longer lists them. */
  addresses: Schema.optionalKey(Lines),
  /** Addresses of some servers that stay. */
  seeds: Lines
})
export type ServersIntent = typeof ServersIntent.Type

/** The node that is to leave. */
export interface LeavingNode {
  /** As the operator gave it: the id of an agent, or the name of a member. */
  readonly name: string
  /** The labels of the agent of that name; undefined if there is none. */
  readonly labels: Readonly<Record<string, string>> | undefined
  /** `--shard`: the other copies of its data leave too. */
  readonly wholeShard: boolean
  /** All drained nodes, each with the ids of the servers whose shard its drain empties. */
  readonly drains?: ReadonlyArray<Pick<LeavingNode, "labels" | "name"> & { readonly servers: ReadonlyArray<string> }>
}

/**
 * Has the agent's executor send a change. It fails, and sends nothing, if the agent no longer leads. A change that
 * moves a leader names its `handover`, with a thorough reading, and is refused unless the successor may lead.
 */
export type Execute = (change: {
  readonly send: Effect.Effect<ChangeOutcome>
  readonly handover?: (GroupInReading & { readonly to: string }) | undefined
}) => Effect.Effect<ChangeOutcome, Blocker>

/**
 * Removes members from the engine. The agents' leader calls it. Only the intent is stored, so any agent can continue
 * after a crash.
 */
export interface MemberRemover {
  /** The intent to store, in the engine's own ids; undefined if the engine has nothing on that node. */
  resolve(node: LeavingNode): Effect.Effect<Schema.Json | undefined, Blocker>
  /**
   * Takes a fresh reading and, in the mode `act`, gives at most one change to `execute`. It is called again until
   * `isDone`.
   */
  step(intent: Schema.Json, consent: Consent, mode: Mode, execute: Execute): Effect.Effect<PartReport, Blocker>
}
