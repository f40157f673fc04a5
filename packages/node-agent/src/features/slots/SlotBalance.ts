/** The port to the Valkey Cluster beside an agent: what its slots carry, where they should be, and how to bring them there. */
import type { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import type { ClusterSnapshot, ExplainedPlan, PlacementUnavailable } from "@coterie/rebalancer"
import type {
  ClusterUnreachable,
  Precheck,
  ValkeyCluster,
  ValkeyFailover
} from "@coterie/rebalancer/engine/valkey"
import { Data, type Effect, type SubscriptionRef } from "effect"

import type { ServerWatch } from "../../engines/valkey/health/watchServers.ts"
import type { EventLog } from "../../runtime/events/EventLog.ts"
import type { Overrides } from "../drain/Overrides.ts"
import type { UnreadableEdit } from "../rebalancer/core/clusterEdit.ts"
import type { SlotsConfig } from "./config.ts"
import type { Premises } from "./core/premises.ts"
import type { Drains } from "./core/shardDrains.ts"
import type { Waits } from "./core/waitSentences.ts"

/** What the balance needs from the agent. */
export interface BalanceSurroundings {
  readonly config: SlotsConfig
  /** The section `rebalancer` as of the last reload. */
  readonly settings: SubscriptionRef.SubscriptionRef<SlotsConfig["rebalancer"]>
  readonly calls: PeerCalls["Service"]
  readonly events: EventLog["Service"]
  readonly election: Election["Service"] | undefined
  readonly membership: Membership["Service"]
  readonly overrides: Overrides["Service"]
}

/** A plan for the slots, with the snapshot behind it. Nodes go by the addresses of their primaries. */
export interface SlotPlan {
  readonly snapshot: ClusterSnapshot
  readonly plan: ExplainedPlan
  /** The shards, drains and pins that the plan was made for. */
  readonly premises: Premises
  /** Whether an operator let primaries without a replica have slots. */
  readonly allowsNoReplica?: boolean
  /** The plan describes the cluster as long as `planBasis` returns this. */
  readonly basis?: string
}

/** How far a plan has been carried out. */
export interface SlotRun {
  /** `stopped`: an operator stopped it, and slots that were not on their way stay. */
  readonly state: "running" | "done" | "stopped"
  readonly slots: number
  readonly moved: number
  /** How long the rest takes at the pace so far; undefined until something has moved, and after the end. */
  readonly etaMillis?: number | undefined
  /** What moves wait for at the moment. */
  readonly waitingFor: string | undefined
  /** Why slots stayed, each reason once. */
  readonly failures: ReadonlyArray<string>
}

/** The plan cannot be carried out; `detail` says why and what to do. */
export class RunRefused extends Data.TaggedError("RunRefused")<{ readonly detail: string }> {}

/** Invalid assumption. */
export class EditRefused extends Data.TaggedError("EditRefused")<UnreadableEdit> {}

/** Balances the slots of a Valkey Cluster: by itself on the elected node, and whenever an operator asks. */
export interface SlotBalance {
  readonly mode: "advise" | "act"
  /** The mode of the elected agent, which decides whether slots move by themselves. */
  readonly leaderMode?: Effect.Effect<"advise" | "act">
  /** The primaries with their replicas, and how many slots each has. */
  readonly shards: ValkeyCluster["Service"]["shards"]
  /** What the servers say about themselves. */
  readonly servers?: ServerWatch
  /** Promotes replicas, between the moves of slots. */
  readonly failover?: ValkeyFailover["Service"]
  /** Why slots cannot be moved now, in one sentence with what to do; undefined when they can. */
  readonly obstacle: Effect.Effect<string | undefined>
  /** What keeps slots from being planned or moved, with the remedy; the same at every agent. Undefined when nothing does. */
  readonly trouble: Effect.Effect<string | undefined>
  /** The same, but only once the moves were given up: a drain will not end by itself. */
  readonly stuck?: Effect.Effect<string | undefined>
  /** Says that balancing leaves slots alone for a very large key; with `slot`, only if that slot is among them. */
  largeKeyNotes?(slot?: number): Effect.Effect<ReadonlyArray<string>>
  /** What primaries wait for before they get slots, from a fresh reading. */
  readonly waits?: Effect.Effect<Waits>
  /** The same as the elected agent saw it a few seconds ago. */
  readonly recentWaits?: Effect.Effect<Waits>
  /** Has the elected agent forget what failed, and try drains and pins again at once. */
  readonly retry?: Effect.Effect<void>
  /** Why the shard cannot give its slots away beside those that are draining, with the bytes that are missing; undefined when it can. */
  drainRefusal?(shard: string, drains: Drains): Effect.Effect<string | undefined, ClusterUnreachable>
  /** All that would keep the shard's slots from moving, rights and versions included. */
  checkDrain?(shard: string, drains: Drains): Effect.Effect<Precheck | undefined, ClusterUnreachable>
  /** The last plan of this node for the cluster as it is; undefined before the first. */
  readonly latest: Effect.Effect<SlotPlan | undefined>
  /** Measures the cluster, which takes up to 15 s, and plans. */
  readonly plan: Effect.Effect<SlotPlan, PlacementUnavailable>
  /** The last plan, or a new one when it is older than 30 s, or slots, drains or pins have changed since. */
  readonly recent: Effect.Effect<SlotPlan, PlacementUnavailable>
  /** A plan for the cluster that assumptions such as `add 2 nodes` describe, from loads as of `recent`. */
  whatIf(assumptions: ReadonlyArray<string>): Effect.Effect<SlotPlan, PlacementUnavailable | EditRefused>
  /** What to know before the plan is carried out, one sentence each. */
  notesOn?(plan: SlotPlan): Effect.Effect<ReadonlyArray<string>>
  /** The command lines that carry the plan out by hand. */
  commands(plan: SlotPlan): Effect.Effect<ReadonlyArray<string>>
  /** Begins to carry out the recent plan with this id. Fails with `RunRefused`, also while a run is under way. */
  apply(id: string): Effect.Effect<SlotRun, RunRefused>
  /** The run under way or the last one; undefined before the first. */
  readonly run: Effect.Effect<SlotRun | undefined>
  /** Stops the run. Slots that are on their way arrive. */
  readonly stop: Effect.Effect<SlotRun | undefined>
}
