/**
 * The older rebalancer: a control store with topology and routing, one load score per node, and the rules that
 * `Rebalancer.layer` plans by.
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
} from "./compat/nodedb/ControlStore.ts"
export {
  type ClusterLifecycle,
  clusterLifecycleLabel,
  clusterLifecycleLabels,
  describeClusterLifecycle
} from "./compat/nodedb/core/clusterLifecycle.ts"
export { applyMove, type ControlState, type MoveOutcome } from "./compat/nodedb/core/controlState.ts"
export { type CountPlan, countPlan } from "./compat/nodedb/core/countPlan.ts"
export { type LoadWeights, normalizedScore } from "./compat/nodedb/core/load.ts"
export {
  type LoadPlan,
  loadPlan,
  type LoadPlanOptions,
  type LoadView,
  type NoPlanReason
} from "./compat/nodedb/core/loadPlan.ts"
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
} from "./compat/nodedb/core/routing.ts"
export { shardOfCollection } from "./compat/nodedb/core/shardOfCollection.ts"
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
} from "./compat/nodedb/core/topology.ts"
export { LoadMetrics, LoadMetricsUnavailable, LoadRecord, LoadSnapshot } from "./compat/nodedb/LoadMetrics.ts"
export { NoActiveNodes, planByCount } from "./compat/nodedb/planByCount.ts"
export { type MappedShard, Routing, ShardNotMapped } from "./compat/nodedb/Routing.ts"
export { carryHints, forgetLeader } from "./sweep/core/liveness.ts"
