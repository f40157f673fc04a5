/**
 * The port over which agents share their measurements and their attempted transfers.
 *
 * A report from another agent is an unverified claim. Times are monotonic ms of this node: only ages are sent, and the
 * exchange converts them to local times.
 */
import type { NodeId } from "@coterie/membership"
import { Context, Effect } from "effect"

import type { TransferAttempt } from "../../placement/core/transfer/transferGuards.ts"
import type { LinkEstimate } from "../core/linkRounds.ts"
import type { WantedLink } from "../core/wantedLinks.ts"

/** An attempt to move a group's leadership. */
export interface GroupAttempt extends TransferAttempt {
  readonly group: string
}

/** What one agent knows first-hand. Places are the addresses of replicas, or their ids where they have none. */
export interface RowReport {
  /** Round trips measured from the agent's places, by from and to. */
  readonly rows: ReadonlyMap<string, ReadonlyMap<string, LinkEstimate>>
  /** Places that are draining, and must not be given leadership. */
  readonly draining: ReadonlySet<string>
  /** The agent's attempts of the last 24 h. */
  readonly attempts: ReadonlyArray<GroupAttempt>
  /** Links by place that the agent must know to decide: the agents at their ends are asked to probe them. */
  readonly wanted: ReadonlyArray<WantedLink>
}

/** A report of another agent. */
export interface HeardReport extends RowReport {
  readonly agent: NodeId
}

/** Shares reports between agents. */
export interface RowExchange {
  /** Replaces the report that this agent shares. */
  publish(report: RowReport): Effect.Effect<void>
  /** The newest report of each agent that has ever sent one. Old reports are not removed, but become stale. */
  readonly heard: Effect.Effect<ReadonlyArray<HeardReport>>
}

/** The default, which sends and receives nothing. */
export const noExchange: RowExchange = { publish: () => Effect.void, heard: Effect.succeed([]) }

/** Shares reports between agents. Without a layer, nothing is sent or received. */
export const RowExchange: Context.Reference<RowExchange> = Context.Reference("@coterie/locality/RowExchange", {
  defaultValue: () => noExchange
})
