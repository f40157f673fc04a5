/** What a process of the workload `lead` imports. */
export { liveFibers } from "./liveFibers.ts"
export * from "@coterie/election/lead"
