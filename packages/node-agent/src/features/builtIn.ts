/**
 * The features of `coterie`. A feature's `feature.ts`, `config.ts`, `status.ts` and `commands.ts` load with every
 * command, so they import the rest on demand. To put its routes or status fields into the typed client, list them in
 * `AgentApi.ts`.
 */
import { check } from "./check/feature.ts"
import { decommission } from "./decommission/feature.ts"
import { drain } from "./drain/feature.ts"
import { groups } from "./groups/feature.ts"
import { init } from "./init/feature.ts"
import { jobs } from "./jobs/feature.ts"
import { keyring } from "./keyring/feature.ts"
import { lead } from "./lead/feature.ts"
import { lease } from "./lease/feature.ts"
import { locality } from "./locality/feature.ts"
import { members } from "./members/feature.ts"
import { okToStop } from "./okToStop/feature.ts"
import { reads } from "./reads/feature.ts"
import { rebalancer } from "./rebalancer/feature.ts"
import { restart } from "./restart/feature.ts"
import { shards } from "./shards/feature.ts"
import { slots } from "./slots/feature.ts"
import { sql } from "./sql/feature.ts"
import { ui } from "./ui/feature.ts"

/**
 * Lists the built-in features, each after those that it needs. It leaves out `processHost`, `replicas` and
 * `scheduledJobs`.
 */
export const builtInFeatures = [
  check,
  init,
  members,
  keyring,
  drain,
  groups,
  okToStop,
  locality,
  reads,
  rebalancer,
  slots,
  shards,
  decommission,
  restart,
  lease,
  lead,
  jobs,
  sql,
  ui
] as const
