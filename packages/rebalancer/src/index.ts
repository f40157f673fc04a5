export type {
  LeaderGroup,
  LeaderHandOver,
  LeaderHandOverCause,
  LeaderPlan,
  LeaderReading,
  LeaderSettings
} from "./planner/core/leaders/groups.ts"
export { makeLeaderPlanner } from "./planner/core/leaders/leaderPlanner.ts"
export { type Liveness, shouldKick } from "./sweep/core/liveness.ts"
export { diffPlans, type PlanDifference } from "./planner/core/explain/diffPlans.ts"
export { emptyFirst } from "./planner/core/emptyFirst.ts"
export {
  type Alternative,
  type DecidedPlan,
  explainNode,
  explainShard,
  type NodeExplanation,
  type ShardExplanation
} from "./planner/core/explain/explain.ts"
export type {
  DimensionBalance,
  ExplainedPlan,
  Fullness,
  HotNode,
  MoveCause,
  NoPlanReason,
  Plan,
  PlannedShardMove,
  ShardDrop,
  ShardMove,
  StayReason
} from "./planner/core/model/plan.ts"
export type { ConsideredMove } from "./planner/core/model/penalty.ts"
export { sayDrop, sayHotNode, sayMove } from "./planner/core/explain/sentences.ts"
export type { PlannerSettings } from "./planner/core/model/settings.ts"
export { makeSteadyPlanner } from "./planner/core/steadyPlanner.ts"
export {
  type ClusterSnapshot,
  findSnapshotFault,
  makeSnapshot,
  type NodeCondition,
  type PendingMove,
  type Pin,
  type ShardColumns,
  type SnapshotInput,
  type SnapshotNode,
  type SnapshotShard,
  type Tenant
} from "./planner/core/model/snapshot.ts"
export { type LoadChange, makeWarmPlanner, type WarmPlanner } from "./planner/core/warmPlanner.ts"
export { type ClusterEdit, whatIf } from "./planner/core/model/whatIf.ts"
export { shardOfKey } from "./shards/core/shardOfKey.ts"
export { type ElectingGroup, ElectionGate } from "./sweep/ElectionGate.ts"
export { layerKickOnMembershipChange } from "./sweep/KickOnMembershipChange.ts"
export { DispatchFailed, MigrationDispatcher, PlannedMove, ReplicaChange } from "./sweep/MigrationDispatcher.ts"
export type { Replica } from "./replicas/core/GroupFacts.ts"
export {
  type BackupStore,
  type FoundingSource,
  type GroupFounder,
  type GroupPort,
  type PortForwarder,
  ReplicaHost,
  type ReplicaSpec
} from "./replicas/ReplicaHost.ts"
export { Placement, PlacementUnavailable } from "./sweep/Placement.ts"
export { makeSnapshotNodes, type SnapshotNodesOptions } from "./sweep/snapshotNodes.ts"
export { Planner, planShards, SnapshotInvalid } from "./Planner.ts"
export { PlannerOptions, type PlannerOptionsInput } from "./planner/PlannerOptions.ts"
export { Rebalancer } from "./Rebalancer.ts"
export { countMoves, reportPendingMoves, reportPlan, reportPlanning } from "./sweep/rebalancerMetrics.ts"
export { RebalancerOptions, type RebalancerOptionsInput } from "./sweep/RebalancerOptions.ts"
export { readReplay, writeReplay } from "./planner/Replay.ts"
export { ShardCallFailed, type ShardCallFailure } from "./shards/model/ShardCallFailed.ts"
export { EntityList, EntitySelection, EntityStanding } from "./shards/model/entityReports.ts"
export type { EntityDirectory } from "./shards/node/entityDirectory.ts"
export { ShardDirectory } from "./shards/node/ShardDirectory.ts"
export {
  DirectoryUnavailable,
  ExplainedShard,
  ShardArrival,
  ShardList,
  ShardPlace,
  ShardProcess,
  ShardSelection,
  ShardSpace,
  ShardsUnknown,
  ShardWanted
} from "./shards/model/shardReports.ts"
export { ShardLease, ShardLost, type ShardQuestion } from "./shards/model/ShardLease.ts"
export type { ShardStreamOptions, ShardSubscription } from "./shards/model/ShardQuestion.ts"
export { type ShardRead, ShardReadFailed, type ShardReadOptions } from "./shards/model/ShardRead.ts"
export { type EntityKind, type RunOf, ShardKind, type ShardKindState, type ShardsOf } from "./ShardKind.ts"
export type {
  AlarmOptions,
  AlarmTime,
  EntityAlarm,
  EntityClient,
  EntityHandlers,
  EntityKindOptions,
  EntityOptions
} from "./shards/kinds/entities/Methods.ts"
export { EntityFaults, type WriteFault } from "./shards/stored/EntityFaults.ts"
export { EntityStoreFailed } from "./shards/stored/EntityRecords.ts"
export { type EntityBuild, EntityState } from "./shards/stored/EntityState.ts"
export { EntityStore, type EntityStoreOptions } from "./shards/stored/EntityStore.ts"
export { ShardFence } from "./shards/stored/ShardFence.ts"
export { EntityStateInvalid } from "./shards/stored/stateCodec.ts"
export type { ShardKindService } from "./shards/kinds/kindClient.ts"
export type { KindLayer } from "./shards/kinds/kindLayers.ts"
export type { ShardKindOptions } from "./shards/kinds/Messages.ts"
export type { ShardAccount, ShardCallOptions, ShardOwner } from "./shards/model/ShardsService.ts"
export { ShardsOptions } from "./shards/model/ShardsOptions.ts"
export type { ShardsOptionsInput } from "./shards/node/layerOptions.ts"
export { CatchUpFailed, type OwnedState, type ShardState, type StateQuestion } from "./shards/model/ShardState.ts"
export { ShardsStopped } from "./shards/model/ShardsStopped.ts"
export { explainSkip, SkipReason, SweepAction, SweepDecision, SweepTrigger } from "./sweep/SweepDecision.ts"
export {
  Decided,
  Decision,
  type DecisionBatch,
  DecisionRefused,
  Overrides,
  DecisionsUnavailable
} from "./overrides/Overrides.ts"
export { LeaderOverrides } from "./overrides/LeaderOverrides.ts"
