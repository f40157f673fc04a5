/**
 * `@coterie/rebalancer/replicas` exports the rules by which a group's replicas move between nodes. They are pure
 * functions.
 */
export type {
  GroupFacts,
  HostedReplica,
  HostState,
  ReplicaIntent,
  ReplicaMoveCause
} from "./replicas/core/GroupFacts.ts"
export { nextReplicaStep } from "./replicas/core/nextReplicaStep.ts"
export { nodeOfReplica, replicaName } from "@coterie/election/rules"
export type { HostOrder, ReplicaStep } from "./replicas/core/ReplicaStep.ts"
