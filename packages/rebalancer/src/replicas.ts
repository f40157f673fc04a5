/** `@coterie/rebalancer/replicas`: the rules by which a group's replicas move between nodes. All of it is pure. */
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
