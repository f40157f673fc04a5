/** Other features read the engine's groups through this service. */
import type { ConsensusGroups } from "@coterie/election"
import { Context, type Effect, type Ref } from "effect"

import type { LeaderHistory } from "./history/LeaderHistory.ts"
import type { LeaderPlacer } from "./LeaderPlacer.ts"
import type { ObserverUpdates, GroupObserver } from "./observe/GroupObserver.ts"
import type { Primaries } from "./Primaries.ts"
import type { GroupsReport } from "./responses.ts"

/** Asks these agents how far the replicas beside them may be behind: ms by agent and group. */
export type ReadReplicaAges = (
  agents: ReadonlyArray<string>
) => Effect.Effect<ReadonlyMap<string, ReadonlyMap<string, number>>>

/**
 * Adds the node and the client URL of each group's leader. Leaves the leader out while membership does not see its node
 * alive.
 */
export type LocateLeaders = <Row extends { readonly group?: string | undefined; readonly leader?: string | undefined }>(
  groups: ReadonlyArray<Row>
) => Effect.Effect<ReadonlyArray<Row>>

/** What engines add to `/v1/store`: how to read each value, by the name of its `storeField`. */
export type StoreFields = Readonly<Record<string, Effect.Effect<unknown>>>

/** Reads the engine's groups, both beside this agent and beside the other agents. */
export class Groups extends Context.Service<
  Groups,
  {
    /** The driver; undefined when this agent has no engine with groups. */
    readonly engine: ConsensusGroups["Service"] | undefined
    /** What all agents observe together. */
    readonly observer: GroupObserver & ObserverUpdates
    readonly history: LeaderHistory
    /** The groups as the local engine node reports them; at most 1 s old. */
    readonly report: Effect.Effect<GroupsReport>
    /** Undefined unless a feature of this agent places leaders. */
    readonly placer: Effect.Effect<LeaderPlacer | undefined>
    setPlacer(placer: LeaderPlacer): Effect.Effect<void>
    /** Holds undefined unless a feature of this agent tracks the age of replicas. */
    readonly replicaAges: Ref.Ref<ReadReplicaAges | undefined>
    /** Holds undefined unless this agent has an engine that promotes replicas. */
    readonly primaries: Ref.Ref<Primaries | undefined>
    /** Changes nothing unless a feature of this agent knows the replicas' nodes. */
    readonly locateLeaders?: Ref.Ref<LocateLeaders>
    readonly storeFields: Ref.Ref<StoreFields>
  }
>()("@coterie/node-agent/features/groups/Groups") {}
