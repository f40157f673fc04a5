/** The workloads by name. */
import type { Workload } from "../Workload.ts"
import { jobs } from "./jobs.ts"
import { lead } from "./lead.ts"

/** Every workload that `npm run sim -- system` and CI run. */
export const workloads = { jobs, lead } satisfies Record<string, Workload>

/** The name of a workload. */
export type WorkloadName = keyof typeof workloads

/** All names. */
export const workloadNames = Object.keys(workloads) as ReadonlyArray<WorkloadName>
