/** What a process of the workload `shards` imports. */
export { liveFibers } from "./liveFibers.ts"
export * from "@coterie/rebalancer/runShards"
