/** The answers that several views read, typed by the API's contract. */
import type { Finding } from "@coterie/election"
import type { ShardsReport } from "@coterie/rebalancer/internal/ShardsApi"

import type { decommissionStatus } from "../../src/features/decommission/status.ts"
import type { OverridesReport } from "../../src/features/drain/responses.ts"
import type { overridesStatus } from "../../src/features/drain/status.ts"
import type { backendStatus } from "../../src/features/groups/status.ts"
import type { ExplainGroupReport, LocalityPlanReport } from "../../src/features/locality/responses.ts"
import type { localityStatus } from "../../src/features/locality/status.ts"
import type { MembersReport } from "../../src/features/members/responses.ts"
import type { replicasStatus } from "../../src/features/replicas/findings/status.ts"
import type { ReplicasReport } from "../../src/features/replicas/model/responses.ts"
import type { ValkeyStoreReport } from "../../src/features/slots/engineApi.ts"
import type { valkeyStatus } from "../../src/features/slots/status.ts"
import type { StatusReport } from "../../src/runtime/status/responses.ts"
import { duration, isStale, type Reading, tick, useReading } from "../kit.ts"

/** The status with the fields of the built-in features. */
export interface Status extends StatusReport {
  readonly backend?: typeof backendStatus.schema.Type
  readonly locality?: typeof localityStatus.schema.Type
  readonly valkey?: typeof valkeyStatus.schema.Type
  readonly decided?: typeof overridesStatus.schema.Type
  readonly decommission?: typeof decommissionStatus.schema.Type
  readonly replicas?: typeof replicasStatus.schema.Type
}

/** One group of the engine. */
export type Group = ValkeyStoreReport["groups"][number]

/** One replica of a group. */
export type Replica = Group["replicas"][number]

/** The agent at a glance. */
export const useStatus = () => useReading<Status>("v1/status")

/** Every member. */
export const useMembers = () => useReading<MembersReport>("v1/members", 5000)

/** The engine's groups, or the Valkey Cluster. */
export const useStore = () => useReading<ValkeyStoreReport>("v1/store", 5000)

/** What operators decided, from the agent's own copy, which needs no leader. */
export const useSteering = () => useReading<OverridesReport>("v1/steering/local", 10_000)

/** The shards of users' programs. Only an election with fencing tokens coordinates any. */
export const useShards = (): Reading<ShardsReport> => {
  const { election } = useStatus().data ?? {}
  const canHave = election?.strategy === "voters" || election?.strategy === "store"
  return useReading<ShardsReport>(canHave ? "v1/shards" : undefined, 5000)
}

/** The replicas of all groups, if the agents move them. */
export const useReplicas = (): Reading<ReplicasReport> =>
  useReading<ReplicasReport>(hasReplicas(useStatus().data) ? "v1/replicas" : undefined, 1000)

/**
 * Whether the agent has the feature `replicas`. A user's feature may have taken the field's name, but cannot also have
 * its keys.
 */
export const hasReplicas = (status: Status | undefined): boolean =>
  status?.replicas?.mode !== undefined ||
  // Without a coordinator, the status lacks the field.
  (Array.isArray(status?.findings) && status.findings.some((one?: Finding) => one?.code === "replicas.noCoordinator"))

/** Where the agents would move each leader once their waits are over. */
export const usePlan = (): Reading<LocalityPlanReport> =>
  useReading<LocalityPlanReport>(useStatus().data?.locality === undefined ? undefined : "v1/locality/plan", 5000)

/** Why the agents keep a group's leader where it is. */
export const useExplanation = (group: string | undefined): Reading<ExplainGroupReport> => {
  const isPlaced = useStatus().data?.locality !== undefined && group !== undefined
  return useReading(isPlaced ? `v1/explain/group?group=${encodeURIComponent(group)}` : undefined, 5000)
}

/** Such as "12 s ago", once the reading may no longer be true. */
export const ageIfStale = (reading: Reading<unknown>): string | undefined =>
  reading.atMs !== undefined && isStale(reading, tick.value) ? `${duration(tick.value - reading.atMs)} ago` : undefined

/** The path of a node's drain. */
export const drainPath = (node: string): string => `v1/members/${encodeURIComponent(node)}/drain`
