/** What an etcd member says about itself. Ids are hexadecimal, as `etcdctl` prints them. */
import type { NodeState } from "../../raft/core/RaftSurvey.ts"
import type { EtcdMetrics } from "./etcdMetrics.ts"

/** The answer to `/v3/maintenance/status`. */
export interface EtcdStatus {
  readonly id: string
  readonly clusterId: string | undefined
  readonly version: string | undefined
  readonly leader: string | undefined
  readonly term: number
  readonly committed: number
  readonly applied: number
  readonly isLearner: boolean
  /** Size of the database file, which the quota limits. */
  readonly sizeBytes: number
  /** What defragmenting would leave. */
  readonly usedBytes: number
  /** From etcd 3.6 on; negative when there is no quota. */
  readonly quotaBytes: number | undefined
  /** Those of the whole cluster, each with the member that raised it. */
  readonly alarms: ReadonlyArray<{ readonly member: string; readonly alarm: string }>
  /** The target of a downgrade that is enabled. */
  readonly downgradeTo: string | undefined
}

/** All that an inspection learns from one member. */
export interface EtcdState extends NodeState {
  /** Undefined if only its metrics answered. */
  readonly status: EtcdStatus | undefined
  readonly metrics: EtcdMetrics | undefined
  /** The revision that a linearizable read returned. */
  readonly revision: number | undefined
}
