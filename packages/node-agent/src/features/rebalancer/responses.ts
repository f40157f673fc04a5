/** What the API answers about plans that move slots or shards. */
import { Schema } from "effect"

const Count = Schema.Natural

/** What moves, where that is a user's shard; the fields named `slots` then list and count shards. Absent for slots. */
export const Unit = Schema.optional(Schema.Literal("shard"))

/** Slots that go from one node to another. */
const SlotMove = Schema.Struct({
  from: Schema.String,
  to: Schema.String,
  count: Count,
  /** Such as `0-99, 105`. */
  slots: Schema.String,
  /** The memory that they are estimated to take; absent where memory plays no part in the plan. */
  bytes: Schema.optional(Schema.Finite)
})

/** A plan for the slots or shards. The nodes of a Valkey Cluster go by the addresses of their primaries. */
export const BalanceReport = Schema.Struct({
  schema: Schema.Literal("balance/v1"),
  node: Schema.String,
  asOf: Schema.String,
  unit: Unit,
  mode: Schema.Literals(["advise", "act"]),
  /** Names the plan, to have it carried out. */
  plan: Schema.String,
  /** As they were given. */
  assumptions: Schema.Array(Schema.String),
  /**
   * For each kind of load the fullest node's part of its fair share: now, with every move done, and the least that any
   * placement can reach.
   */
  balance: Schema.Array(
    Schema.Struct({ load: Schema.String, before: Schema.Finite, after: Schema.Finite, bound: Schema.Finite })
  ),
  moves: Schema.Array(SlotMove),
  /** What no move fixes, a sentence each: nodes that stay hot or full, and moves that were given up. */
  hot: Schema.Array(Schema.String),
  /** What else to know before slots move, a sentence each. Absent for shards. */
  notes: Schema.optional(Schema.Array(Schema.String)),
  /** How many shards should move and have nowhere to go; `hot` names them. Absent for slots. */
  stranded: Schema.optional(Count),
  /** Drained nodes that still have slots, and how long they take to empty at the pace so far. */
  drains: Schema.optional(
    Schema.Array(Schema.Struct({ node: Schema.String, slots: Count, etaMs: Schema.optional(Schema.Finite) }))
  ),
  /** Why slots cannot be moved now. */
  obstacle: Schema.optional(Schema.String),
  /** The command lines that do it by hand; none with assumptions. */
  commands: Schema.Array(Schema.String)
})
/** A plan for the slots. */
export type BalanceReport = typeof BalanceReport.Type

/** How far a plan has been carried out. */
export const BalanceRunReport = Schema.Struct({
  schema: Schema.Literal("balance-run/v1"),
  node: Schema.String,
  unit: Unit,
  /** `none` before the first run of this agent. */
  state: Schema.Literals(["none", "running", "done", "stopped"]),
  slots: Count,
  moved: Count,
  /** How long the rest takes at the pace so far; absent until something has moved, and after the end. */
  etaMs: Schema.optional(Schema.Finite),
  /** What moves wait for at the moment. */
  waitingFor: Schema.optional(Schema.String),
  /** Why slots stayed. */
  failures: Schema.Array(Schema.String)
})
/** How far a plan has been carried out. */
export type BalanceRunReport = typeof BalanceRunReport.Type

/** Why a shard, which is a slot, or a node is as it is. */
export const ExplainBalanceReport = Schema.Struct({
  schema: Schema.Literal("explain-balance/v1"),
  node: Schema.String,
  asOf: Schema.String,
  subject: Schema.String,
  sentences: Schema.Array(Schema.String)
})
/** Why a shard or a node is as it is. */
export type ExplainBalanceReport = typeof ExplainBalanceReport.Type
