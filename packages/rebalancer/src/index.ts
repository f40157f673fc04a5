export {
  type ControlSnapshot,
  ControlStore,
  ControlStoreError,
  RevisionConflict,
  StoreUnavailable,
  updateControlState
} from "./ControlStore.ts"
export {
  type ClusterLifecycle,
  clusterLifecycleLabel,
  clusterLifecycleLabels,
  describeClusterLifecycle
} from "./core/clusterLifecycle.ts"
export { applyMove, type ControlState, type MoveOutcome } from "./core/controlState.ts"
export type {
  LeaderGroup,
  LeaderHandOver,
  LeaderHandOverCause,
  LeaderPlan,
  LeaderReading,
  LeaderSettings
} from "./core/leaders/groups.ts"
export { makeLeaderPlanner } from "./core/leaders/leaderPlanner.ts"
export { carryHints, forgetLeader, type Liveness, shouldKick } from "./core/liveness.ts"
export { type CountPlan, countPlan } from "./core/nodedbCompat/countPlan.ts"
export { type LoadWeights, normalizedScore } from "./core/nodedbCompat/load.ts"
export {
  type LoadPlan,
  loadPlan,
  type LoadPlanOptions,
  type LoadView,
  type NoPlanReason
} from "./core/nodedbCompat/loadPlan.ts"
export { compareIds } from "./core/order.ts"
export { diffPlans, type PlanDifference } from "./core/planner/diffPlans.ts"
export { emptyFirst } from "./core/planner/emptyFirst.ts"
export {
  type Alternative,
  type DecidedPlan,
  explainNode,
  explainShard,
  type NodeExplanation,
  type ShardExplanation
} from "./core/planner/explain.ts"
export type {
  DimensionBalance,
  ExplainedPlan,
  Fullness,
  HotNode,
  MoveCause,
  Plan,
  PlannedShardMove,
  ShardMove,
  StayReason
} from "./core/planner/plan.ts"
export { planShards } from "./core/planner/planShards.ts"
export { sayHotNode, sayMove } from "./core/planner/sentences.ts"
export type { PlannerSettings } from "./core/planner/settings.ts"
export { makeSteadyPlanner } from "./core/planner/steadyPlanner.ts"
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
} from "./core/planner/snapshot.ts"
export { type LoadChange, makeWarmPlanner, type WarmPlanner } from "./core/planner/warmPlanner.ts"
export { type ClusterEdit, whatIf } from "./core/planner/whatIf.ts"
export { countRequest, openRateWindow, type RateWindow, requestsPerSecond } from "./core/rateWindow.ts"
export {
  addGroupLearner,
  type Group,
  groupIds,
  locateShard,
  promoteGroupLearner,
  reassignShard,
  removeGroupMember,
  type RoutingTable,
  setGroupMembers,
  setLeader,
  shardCount,
  type ShardLocation,
  type UniformLayout,
  uniformRouting
} from "./core/routing.ts"
export { shardOfCollection } from "./core/shardOfCollection.ts"
export { shardOfKey } from "./core/shardOfKey.ts"
export {
  activeTopology,
  currentWireVersion,
  defaultWireVersion,
  emptyTopology,
  isActive,
  isVoter,
  joinAsLearner,
  type LearnerLag,
  type NewNode,
  type NodeInfo,
  type NodeState,
  nodeStateCodes,
  promoteToVoter,
  putNode,
  receivesLog,
  removeNode,
  setNodeState,
  type Topology
} from "./core/topology.ts"
export { type ElectingGroup, ElectionGate } from "./ElectionGate.ts"
export { layerKickOnMembershipChange } from "./KickOnMembershipChange.ts"
export { LoadMetrics, LoadMetricsUnavailable, LoadRecord, LoadSnapshot } from "./LoadMetrics.ts"
export { DispatchFailed, MigrationDispatcher, PlannedMove } from "./MigrationDispatcher.ts"
export { Placement, PlacementUnavailable } from "./Placement.ts"
export { NoActiveNodes, planByCount } from "./nodedbCompat/planByCount.ts"
export { Planner, SnapshotInvalid } from "./Planner.ts"
export { PlannerOptions, type PlannerOptionsInput } from "./PlannerOptions.ts"
export { Rebalancer } from "./Rebalancer.ts"
export { countMoves, reportPendingMoves, reportPlan, reportPlanning } from "./sweep/rebalancerMetrics.ts"
export { RebalancerOptions, type RebalancerOptionsInput } from "./RebalancerOptions.ts"
export { type MappedShard, Routing, ShardNotMapped } from "./Routing.ts"
export { readReplay, writeReplay } from "./planner/Replay.ts"
export { ShardCallFailed, type ShardCallFailure } from "./ShardCallFailed.ts"
export { ShardCalls } from "./ShardCalls.ts"
export { ShardDirectory } from "./ShardDirectory.ts"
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
} from "./shards/shardReports.ts"
export { ShardLease, ShardLost, type ShardQuestion } from "./ShardLease.ts"
export { Shards } from "./Shards.ts"
export type { ShardAccount, ShardCallOptions, ShardOwner } from "./ShardsService.ts"
export { ShardsOptions, type ShardsOptionsInput } from "./ShardsOptions.ts"
export { ShardsStopped } from "./ShardsStopped.ts"
export { explainSkip, SkipReason, SweepAction, SweepDecision, SweepTrigger } from "./sweep/SweepDecision.ts"
export { Decided, Decision, DecisionRefused, Decisions, DecisionsUnavailable } from "./Decisions.ts"
export { LeaderDecisions } from "./LeaderDecisions.ts"
