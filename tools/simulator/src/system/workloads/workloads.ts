/** The workloads by name. */
import { agents } from "./agents.ts"
import { jobs } from "./jobs.ts"
import { lead, operatedLead } from "./lead.ts"
import { members } from "./members.ts"
import { replicas } from "./replicas.ts"
import { rollouts } from "./rollouts.ts"
import { operatedShards, shards } from "./shards.ts"
import { starved } from "./starved.ts"
import { tenants } from "./tenants.ts"
import { votes } from "./votes.ts"

/** Every workload that `npm run sim -- system` and CI run. */
export const workloads = {
  lead,
  jobs,
  starved,
  members,
  shards,
  agents,
  replicas,
  tenants,
  votes,
  operatedLead,
  operatedShards,
  rollouts
}

/** The name of a workload. */
export type WorkloadName = keyof typeof workloads

/** All names. */
export const workloadNames = Object.keys(workloads) as ReadonlyArray<WorkloadName>
