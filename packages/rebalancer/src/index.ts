export type {
  LeaderGroup,
  LeaderHandOver,
  LeaderHandOverCause,
  LeaderPlan,
  LeaderReading,
  LeaderSettings
} from "./core/leaders/groups.ts"
export { makeLeaderPlanner } from "./core/leaders/leaderPlanner.ts"
export { type Liveness, shouldKick } from "./core/liveness.ts"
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
export { shardOfKey } from "./core/shardOfKey.ts"
export { type ElectingGroup, ElectionGate } from "./ElectionGate.ts"
export { layerKickOnMembershipChange } from "./KickOnMembershipChange.ts"
export { DispatchFailed, MigrationDispatcher, PlannedMove } from "./MigrationDispatcher.ts"
export { Placement, PlacementUnavailable } from "./Placement.ts"
export { Planner, SnapshotInvalid } from "./Planner.ts"
export { PlannerOptions, type PlannerOptionsInput } from "./PlannerOptions.ts"
export { Rebalancer } from "./Rebalancer.ts"
export { countMoves, reportPendingMoves, reportPlan, reportPlanning } from "./sweep/rebalancerMetrics.ts"
export { RebalancerOptions, type RebalancerOptionsInput } from "./RebalancerOptions.ts"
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
export type { ShardStreamOptions, ShardSubscription } from "./ShardQuestion.ts"
export { type ShardRead, ShardReadFailed, type ShardReadOptions } from "./ShardRead.ts"
export { Shards } from "./Shards.ts"
export type { ShardAccount, ShardCallOptions, ShardOwner } from "./ShardsService.ts"
export { ShardsOptions, type ShardsOptionsInput, type StatefulShardsOptions } from "./ShardsOptions.ts"
export { CatchUpFailed, type OwnedState, type ShardState, type StateQuestion } from "./ShardState.ts"
export { ShardStreams } from "./ShardStreams.ts"
export { ShardsStopped } from "./ShardsStopped.ts"
export { explainSkip, SkipReason, SweepAction, SweepDecision, SweepTrigger } from "./sweep/SweepDecision.ts"
export {
  Decided,
  Decision,
  type DecisionBatch,
  DecisionRefused,
  Decisions,
  Decisions as Overrides,
  DecisionsUnavailable
} from "./Decisions.ts"
export { LeaderDecisions, LeaderDecisions as LeaderOverrides } from "./LeaderDecisions.ts"

export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type ControlSnapshot,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  ControlStore,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  ControlStoreError,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  RevisionConflict,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  StoreUnavailable,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  updateControlState
} from "./ControlStore.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type ClusterLifecycle,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  clusterLifecycleLabel,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  clusterLifecycleLabels,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  describeClusterLifecycle
} from "./core/clusterLifecycle.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  applyMove,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type ControlState,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type MoveOutcome
} from "./core/controlState.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type CountPlan,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  countPlan
} from "./core/nodedbCompat/countPlan.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type LoadWeights,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  normalizedScore
} from "./core/nodedbCompat/load.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type LoadPlan,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  loadPlan,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type LoadPlanOptions,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type LoadView,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type NoPlanReason
} from "./core/nodedbCompat/loadPlan.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  addGroupLearner,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type Group,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  groupIds,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  locateShard,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  promoteGroupLearner,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  reassignShard,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  removeGroupMember,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type RoutingTable,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  setGroupMembers,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  setLeader,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  shardCount,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type ShardLocation,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type UniformLayout,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  uniformRouting
} from "./core/routing.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  shardOfCollection
} from "./core/shardOfCollection.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  activeTopology,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  currentWireVersion,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  defaultWireVersion,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  emptyTopology,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  isActive,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  isVoter,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  joinAsLearner,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type LearnerLag,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type NewNode,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type NodeInfo,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type NodeState,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  nodeStateCodes,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  promoteToVoter,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  putNode,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  receivesLog,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  removeNode,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  setNodeState,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type Topology
} from "./core/topology.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  LoadMetrics,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  LoadMetricsUnavailable,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  LoadRecord,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  LoadSnapshot
} from "./LoadMetrics.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  NoActiveNodes,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  planByCount
} from "./nodedbCompat/planByCount.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  type MappedShard,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  Routing,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  ShardNotMapped
} from "./Routing.ts"
export {
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  carryHints,
  /** @deprecated Import it from `@coterie/rebalancer/nodedbCompat`. */
  forgetLeader
} from "./core/liveness.ts"
