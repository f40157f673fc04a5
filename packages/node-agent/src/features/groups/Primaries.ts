/**
 * Some engines promote replicas instead of electing leaders. Their feature serves the routes about groups through this
 * interface.
 */
import type { ChangeOutcome } from "@coterie/election"
import type { Effect } from "effect"

import type { EngineUnavailable, MutationRefused, NotThere, TargetUnfit, TransferConflict } from "../../api/problems.ts"
import type { LeaderReport } from "../../runtime/election/responses.ts"
import type { LeaderCause } from "./history/LeaderChange.ts"
import type { GroupTransferReport, PrimariesReport, StepDownReport } from "./responses.ts"

/** Why there was no failover. */
export type FailoverRefusal = EngineUnavailable | MutationRefused | NotThere | TargetUnfit | TransferConflict

/**
 * The primaries of the shards. Only the agents' leader may call `promote` and `stepDown`, so that one failover runs at
 * a time.
 */
export interface Primaries {
  /** Who leads the shard, and whether that is the server of this agent. */
  leaderOf(group: string): Effect.Effect<LeaderReport, EngineUnavailable | NotThere>
  /** Of one shard, or of all. */
  explain(group: string | undefined): Effect.Effect<PrimariesReport, EngineUnavailable | NotThere>
  promote(
    wanted: { readonly group: string; readonly to: string },
    cause: LeaderCause
  ): Effect.Effect<Omit<GroupTransferReport, "node" | "schema">, FailoverRefusal>
  /** Fails the member's shard over, if it is a primary. Placement then passes the member over for two minutes. */
  stepDown(
    wanted: { readonly node: string; readonly dryRun?: boolean },
    cause: LeaderCause
  ): Effect.Effect<Omit<StepDownReport, "node" | "schema">, FailoverRefusal>
  /** Runs a failover that a removal sends. It is `NotYet` while slots or another primary are moving. */
  exclusively(to: string, send: Effect.Effect<ChangeOutcome>): Effect.Effect<ChangeOutcome>
}
