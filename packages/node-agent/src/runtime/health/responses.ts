/** What the probes answer; `api/responses.ts` has the conventions. */
import { Schema } from "effect"

export const Check = Schema.Struct({ name: Schema.String, ok: Schema.Boolean })
export type Check = typeof Check.Type

/**
 * Answer of every probe; load balancers read its HTTP status, people its checks. It names no peer, for it needs no
 * authorisation.
 */
export const HealthReport = Schema.Struct({
  status: Schema.Literals(["ok", "starting", "draining", "failed"]),
  /** Startup phase that is in progress; absent when startup is done. */
  phase: Schema.optional(Schema.String),
  checks: Schema.Array(Check)
})
/** Answer of every probe. */
export type HealthReport = typeof HealthReport.Type

/** How far this node's drain has progressed. */
export const DrainReport = Schema.Struct({
  schema: Schema.Literal("drain/v1"),
  /**
   * `draining`: not ready, and load balancers may not have noticed yet; `drained`: they have had `drain.readinessDelay`
   * to notice.
   */
  state: Schema.Literals(["serving", "draining", "drained"]),
  /** Time since the drain began. */
  elapsedMs: Schema.optional(Schema.Finite)
})
export type DrainReport = typeof DrainReport.Type
