export type { PlanNode } from "./placement/core/policy/assumptions.ts"
export type {
  GroupView,
  LeaderPolicy,
  PolicyReason,
  UnreachableVoter,
  Verdict
} from "./placement/core/policy/LeaderPolicy.ts"
export type { LatencyMatrix } from "./latency/core/latencyMatrix.ts"
export type { LinkEstimate } from "./latency/core/linkRounds.ts"
export type { MatrixPolicy, MatrixPolicyLimits } from "./placement/core/policy/matrixPolicy.ts"
export { nearestPeer } from "./placement/core/policy/nearestPeer.ts"
export { quorumLatency } from "./placement/core/policy/quorumLatency.ts"
export type { QuorumReason, QuorumVerdict } from "./placement/core/policy/QuorumVerdict.ts"
export type { Distance, QuorumView, QuorumVoter, RequestOrigin } from "./placement/core/policy/QuorumView.ts"
export { staticPreference } from "./placement/core/policy/staticPreference.ts"
export { type GuardState, type TransferAttempt, unguarded } from "./placement/core/transfer/transferGuards.ts"
export {
  PlacementDecision,
  EngineErrorKind,
  HandOverOutcome,
  LocalityAction,
  LocalityMode,
  StayReason
} from "./placement/PlacementDecision.ts"
export { EngineProbe } from "./latency/probes/EngineProbe.ts"
export { GroupExplanation, NotDecided, VoterExplanation, VoterObstacle } from "./placement/GroupExplanation.ts"
export { HeartbeatRowExchange } from "./latency/exchange/HeartbeatRowExchange.ts"
export { LeaderLocality } from "./LeaderLocality.ts"
export { LocalityOptions, type LocalityOptionsInput, PolicyName } from "./LocalityOptions.ts"
export { AssumptionInvalid, GroupPlanReport, PlacementReport } from "./placement/LocalityPlan.ts"
export { freshnessAt, matrixLimits, placementLimits } from "./placement/matrixLimits.ts"
export { LocalityStance } from "./placement/LocalityStance.ts"
export { type GroupAttempt, type HeardReport, RowExchange, type RowReport } from "./latency/exchange/RowExchange.ts"
export { ProbeFailed, type ProbeTarget, RttProbe } from "./latency/probes/RttProbe.ts"
export { SwimRttProbe, type SwimRttProbeOptions } from "./latency/probes/SwimRttProbe.ts"
export { TcpConnectProbe, type TcpConnectProbeOptions } from "./latency/probes/TcpConnectProbe.ts"
export { UdpEchoProbe, type UdpEchoProbeOptions } from "./latency/probes/UdpEchoProbe.ts"
export { type AbortableTarget, type OpenCache, openReads, type OpenReads } from "./openReads.ts"
export { type ReadResult, Reads } from "./Reads.ts"
export type { ReadOptions } from "./reads/checkRead.ts"
export { gatedRead } from "./reads/gatedRead.ts"
export type { ReadTarget } from "./reads/openEngine.ts"
export type { ReadCache } from "./reads/readCache.ts"
export { ReadFailed } from "./reads/ReadFailed.ts"
export { readRoute } from "./reads/readRoute.ts"
export { type TrackedReplica, trackReplica } from "./reads/trackReplica.ts"
export type { ReadsOptionsInput } from "./reads/ReadsOptions.ts"
