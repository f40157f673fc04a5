/** What a process of the workloads `lead` and `jobs` imports. */
export { liveFibers } from "./liveFibers.ts"
export { openJobs } from "@coterie/election/jobs"
export * from "@coterie/election/lead"
