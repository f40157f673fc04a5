/** What a process of the workload `members` imports. */
export { liveFibers } from "./liveFibers.ts"
export { joinCluster, MemberRefused } from "@coterie/membership/joinCluster"
