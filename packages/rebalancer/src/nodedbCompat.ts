/**
 * The older rebalancer: a control store with topology and routing, one load score per node, and the rules that `Rebalancer.layer` plans by.
 *
 * New programs should use `Rebalancer.layerPlacement` instead.
 */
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
export { type CountPlan, countPlan } from "./core/nodedbCompat/countPlan.ts"
export { type LoadWeights, normalizedScore } from "./core/nodedbCompat/load.ts"
export {
  type LoadPlan,
  loadPlan,
  type LoadPlanOptions,
  type LoadView,
  type NoPlanReason
} from "./core/nodedbCompat/loadPlan.ts"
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
export { LoadMetrics, LoadMetricsUnavailable, LoadRecord, LoadSnapshot } from "./LoadMetrics.ts"
export { NoActiveNodes, planByCount } from "./nodedbCompat/planByCount.ts"
export { type MappedShard, Routing, ShardNotMapped } from "./Routing.ts"
export { carryHints, forgetLeader } from "./core/liveness.ts"
