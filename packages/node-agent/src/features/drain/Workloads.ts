/** What sits on a node and leaves with a drain. Each feature registers its own kind of workload. */
import type { Decided } from "@coterie/rebalancer"
import { Context, type Effect } from "effect"

import type { NotThere } from "../../api/problems.ts"
import type { PartReport } from "../../engines/MemberRemover.ts"
import type { Place } from "./batch/Batch.ts"
import type { Workload } from "./responses.ts"

/** What a drain would lead to. */
export interface DrainOutlook {
  /** Why the drain is refused, and what to do. */
  readonly refusal?: string | undefined
  /** What the operator should know, one sentence each. */
  readonly notes?: ReadonlyArray<string> | undefined
  /** Ids of an engine's servers at which the drain goes on after a failover. */
  readonly servers?: ReadonlyArray<string> | undefined
}

/** A pin that may be stored. */
export interface CheckedPin {
  /** The name that the pin stores for its node, such as that of a replica. */
  readonly node: string
  /** What the operator should know, one sentence each. */
  readonly notes?: ReadonlyArray<string>
}

/** One kind of workload. */
export interface WorkloadSource {
  /** The `kind` of its workloads in the API and in metrics. */
  readonly kind: string
  /** Whether its workloads have a `count`. One without a count is then of unknown size. */
  readonly isCounted?: boolean
  /**
   * What is on the node now. A drain is complete when no source returns anything. `drain --wait` asks the drained
   * node's own agent, or another agent if that one is gone. The agents' leader also calls it, for metrics.
   */
  on(node: string, decided: Decided): Effect.Effect<ReadonlyArray<Workload>>
  /** Asked before a drain, which it may refuse, and for each report on one. */
  outlook?(node: string, decided: Decided): Effect.Effect<DrainOutlook>
  /**
   * The work that only this node can take, such as "the shards of rooms". An operator must then force its drain.
   * `leaving` are the other nodes that are drained or stopping.
   */
  lastFor?(node: string, leaving: ReadonlySet<string>): Effect.Effect<string | undefined>
  /** What would keep a drain of the node from ending. `decommission` asks before its first step. */
  precheck?(node: string, decided: Decided): Effect.Effect<Pick<PartReport, "blockers" | "warnings">>
  /**
   * Checks a pin of a batch against what is decided with the batch; undefined for another kind of workload. A failure
   * refuses the batch.
   */
  checkPin?(
    pin: Place & { readonly node: string },
    decided: Decided
  ): Effect.Effect<CheckedPin | undefined, { readonly _tag: string; readonly message: string }>
  /** Runs after each request to drain, also a repeated one. */
  readonly afterDrain?: Effect.Effect<void>
  /** Other names under which the node is drained, such as the address that its server had. */
  drainedAs?(node: string, decided: Decided): Effect.Effect<ReadonlyArray<string>>
  /** What the operator should know after an undrain. */
  undrainNotes?(node: string, decided: Decided): Effect.Effect<ReadonlyArray<string> | undefined>
  /** Names that can be drained though they are not members; `hint` says where they are listed. */
  readonly otherNodes?: { readonly hint: string; has(name: string): Effect.Effect<boolean, NotThere> }
}

/** Features register their work here, so that a drain waits until it has left the node. */
export class Workloads extends Context.Service<
  Workloads,
  {
    register(source: WorkloadSource): Effect.Effect<void>
    readonly sources: Effect.Effect<ReadonlyArray<WorkloadSource>>
    /** The workloads of all sources on a node. */
    on(node: string, decided: Decided): Effect.Effect<ReadonlyArray<Workload>>
    /** How much there is of each kind; undefined if something cannot be counted now. */
    count(workloads: ReadonlyArray<Workload>): ReadonlyMap<string, number> | undefined
    /**
     * Records what is left on a drained node. Returns the ms until it is empty at the pace so far, or undefined until
     * something has moved.
     */
    readonly eta: (node: string, workloads: ReadonlyArray<Workload>) => Effect.Effect<number | undefined>
  }
>()("@coterie/node-agent/features/drain/Workloads") {}
