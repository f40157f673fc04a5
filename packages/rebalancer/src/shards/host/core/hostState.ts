/** State, events and effects of a host: one process that runs shards of one kind. */
import type { HostCopies } from "../../core/copyMessages.ts"
import type {
  Answer,
  Ask,
  HeardAnswer,
  HostReport,
  RefusalReason,
  Renewal,
  ShardLoads,
  KindSettings
} from "../../core/messages.ts"
import type { OwnerTable } from "../../core/ownerTable.ts"

/** What a host is started with. */
export interface HostOptions {
  readonly space: KindSettings
  /** Unique for every process start, for instance a UUID. */
  readonly run: string
  /** The name under which this process can be proven dead. */
  readonly proof?: string | undefined
  /** How much it can carry compared with others; 0 for a process that only wants to know who owns what. */
  readonly capacity: number
  /** How long finalizers may take before the shard is let go in any case. */
  readonly handOverMillis: number
  /** How often to renew until the first answer tells. */
  readonly intervalMillis: number
  /** How much two clocks may differ in speed, as a part of 1. */
  readonly drift: number
  /**
   * Whether only the node that `LeaderKnown` named may ask for a renewal. By default any node that asks is taken for
   * the coordinator.
   */
  readonly obeysOnlyLeader?: boolean
  /** The failure domain of this process. */
  readonly zone?: string | undefined
  /** Whether the coordinator may redirect the planner's moves during a rollout. Default false. */
  readonly tellsUptime?: boolean
}

/** What happens to a host. Its shell stamps the time: one monotonic clock that goes on while the machine is suspended. */
export type HostEvent =
  /** The time that `hostDeadlineMillis` named has come. */
  | { readonly _tag: "Tick" }
  /** The election tells who leads, and therefore coordinates; undefined for nobody. */
  | { readonly _tag: "LeaderKnown"; readonly node: string | undefined }
  /** A coordinator wants a renewal at once. */
  | { readonly _tag: "Asked"; readonly from: string; readonly ask: Ask }
  /** The coordinator answered a `Renew`. */
  | { readonly _tag: "Answered"; readonly answer: Answer }
  /** The work of a shard has started or has failed. After a failure it is tried again, and may start. */
  | {
      readonly _tag: "WorkChanged"
      readonly shard: number
      readonly token: number
      readonly work: "running" | "failing"
    }
  /**
   * The calls that were in progress at a `Stop` have ended, and the work is interrupted now: its time to end counts
   * from here.
   */
  | { readonly _tag: "WorkInterrupted"; readonly shard: number; readonly token: number }
  /** The work that a `Stop` interrupted has ended, finalizers included. */
  | { readonly _tag: "WorkEnded"; readonly shard: number; readonly token: number }
  /** A caller needs the newest owners: renews at once. */
  | { readonly _tag: "Refresh" }
  /** From now on the coordinator moves the shards of this host elsewhere, or no longer does. */
  | { readonly _tag: "Drain"; readonly draining: boolean }
  /** How the shards here are doing now. */
  | { readonly _tag: "Reported"; readonly report: HostReport }
  /** The copies of shards' state here have changed: renews at once. */
  | { readonly _tag: "CopiesChanged"; readonly copies: HostCopies }
  /** New loads of shards that run here, for the planner. */
  | { readonly _tag: "Measured"; readonly loads: ShardLoads }
  /**
   * Stops every shard at once and lets them go, wherever they end up; starts no other. The last resort of a process
   * that has to end. With `atMost`, the shell repeats the event until it stops no more shards.
   */
  | { readonly _tag: "Leave"; readonly atMost?: number }

/** What the shell of a host must do, in this order. */
export type HostEffect =
  /** Send the renewal to the node, and report its reply as `Answered`. A call that fails needs no report. */
  | { readonly _tag: "Renew"; readonly to: string; readonly renewal: Renewal }
  /** Start the work of the shard. */
  | { readonly _tag: "Start"; readonly shard: number; readonly token: number }
  /** Interrupt the work, and report `WorkEnded` after its finalizers, or at once when it has ended by itself. */
  | { readonly _tag: "Stop"; readonly shard: number; readonly token: number; readonly reason: StopReason }
  /** The coordinator does not serve this host; said once for each reason. */
  | { readonly _tag: "Refused"; readonly reason: RefusalReason }
  /**
   * A message was dropped: of a coordinator that has been replaced or that the election does not name, or meant for
   * another run. To be counted.
   */
  | { readonly _tag: "Dropped"; readonly reason: DropReason }

/** Why a host dropped a message. */
export type DropReason = "oldTerm" | "notLeader" | "otherRun"

/** Why a shard stops here: the coordinator moves it, the lease was not renewed in time, or this process leaves. */
export type StopReason = "moved" | "leaseRanOut" | "leaving"

/**
 * A shard at its host. `running` and `stopping` ones are owned while their lease lasts. One that is `ending` is owned
 * no more, but its finalizers still run, so it cannot start here again.
 */
export interface HostedShard {
  readonly token: number
  phase: "running" | "stopping" | "ending"
  /** Undefined until its work has started or failed. */
  work?: "running" | "failing"
  /** The shard is owned before this moment, never after. */
  leasedUntilMillis: number
  /** When finalizers have had their time and the shard is let go; infinite while it runs, and after it was let go. */
  letGoAtMillis: number
  /** Whether the coordinator of this term has listed it: only then do its answers renew the lease. */
  isListed: boolean
  /** Whether the coordinator of this term knows that the shard runs here. */
  isReported: boolean
  /** The first renewal of this term that told; infinite for none. */
  toldAtMillis: number
}

/** A host. Changed in place: a renewal of thousands of shards must not copy them. */
export interface HostState {
  readonly options: HostOptions
  readonly startedAtMillis?: number
  readonly shards: Map<number, HostedShard>
  /** By shard: the highest token that ever started here or was to be stopped. Nothing up to it starts again. */
  readonly spentTokens: Float64Array
  /** Shards whose spent tokens the coordinator must know as let go, with the first renewal that told; infinite for none. */
  readonly letGo: Map<number, number>
  /** How many of `shards` were let go although their work has not ended. Default 0. */
  overdue?: number
  /** Who owns which shard, as the coordinator said last. */
  readonly owners: OwnerTable
  /** The highest term heard of; 0 for none. */
  term: number
  /** The coordinator that gave it out; empty when it did not say. */
  termBy: string
  /** The newest answer of this term. */
  heard: HeardAnswer | undefined
  /** Whom to send renewals to. */
  coordinator: string | undefined
  intervalMillis: number
  renewAtMillis: number
  renewedAtMillis: number
  /** When to check for expired leases and for finalizers that have timed out. Never later than the first of them. */
  checkAtMillis: number
  draining: boolean
  leaving: boolean
  /** Loads that the coordinator has not been told. */
  loads: ShardLoads | undefined
  /** A report that the coordinator has not been sent. */
  report: HostReport | undefined
  /** What the newest answer said of the kind: see `Leases`. */
  hasOthers: boolean
  isSettled: boolean
  isReady?: boolean
  rolloutUntilMillis?: number
  deaths?: Pick<Renewal, "deaths" | "suspects">
  refused: RefusalReason | undefined
  /** Where shards have state: what each renewal says of the copies here, and the roles in the newest answer. */
  copies?: HostCopies
  roles?: string | undefined
}

/** One event at a host. */
export interface HostStep {
  readonly state: HostState
  readonly nowMillis: number
  readonly effects: Array<HostEffect>
}
