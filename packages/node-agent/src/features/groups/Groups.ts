/** What the feature `groups` shares with other features. They read the groups of all agents through `EngineHealth`. */
import type { ConsensusGroups } from "@coterie/election"
import { Context, type Effect, type Ref } from "effect"

import type { AgentObservation } from "../../engines/groups/Observation.ts"
import type { AgentTransfer } from "./core/leaderChanges.ts"
import type { HandOver } from "./history/LeaderChange.ts"
import type { LeaderHistory } from "./history/LeaderHistory.ts"
import type { LeaderPlacer } from "./LeaderPlacer.ts"
import type { Primaries } from "./Primaries.ts"
import type { GroupsReport } from "./responses.ts"
import type { EndTransfer } from "./transfer/recentTransfers.ts"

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

/** Gives the driver of the engine's groups, what the local engine node reports, and the history of leaders. */
export class Groups extends Context.Service<
  Groups,
  {
    /** The driver; undefined when this agent has no engine with groups. */
    readonly engine: ConsensusGroups["Service"] | undefined
    /** This agent's part of a poll. It is read again if it is older than this; callers that come meanwhile share it. */
    readonly observe: (maxAgeMillis: number) => Effect.Effect<AgentObservation>
    /** The handovers that agents have just asked for, which explain the next leaders. */
    readonly handovers: {
      /** Publishes that this agent is requesting a handover. */
      note(handOver: HandOver): Effect.Effect<EndTransfer>
      /** Those of this agent, oldest first. */
      readonly own: Effect.Effect<ReadonlyArray<HandOver>>
      /** Those of all agents. It asks them now, because the last poll may be older than a handover. */
      readonly all: Effect.Effect<ReadonlyArray<AgentTransfer>>
    }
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
    readonly locateLeaders: Ref.Ref<LocateLeaders>
    readonly storeFields: Ref.Ref<StoreFields>
  }
>()("@coterie/node-agent/features/groups/Groups") {}
