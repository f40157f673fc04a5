/** The metrics of backups. */
import { Metric } from "effect"

import type { ClusterState } from "../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../state/core/groupStatus.ts"
import { backupStateOf, failingBackups } from "./core/backupState.ts"

const age = Metric.gauge("replicas_backup_age_seconds", {
  description: "Age of each group's latest backup; reported by the agents' leader"
})

const overdue = Metric.gauge("replicas_backup_overdue", {
  description: "1 for each group whose backup is overdue; reported by the agents' leader"
})

const failing = Metric.gauge("replicas_backup_failing", {
  description: "1 for each member that keeps failing to take or copy backups, by step; reported by the agents' leader"
})

/** Yields each gauge with its value. */
export function* backupGauges(
  groups: Iterable<CoordinatedGroup>,
  cluster: ClusterState
): Iterable<readonly [Metric.Gauge<number>, number]> {
  for (const status of groups) {
    const { group } = status
    const state = backupStateOf(status, cluster)
    if (state?.ageMs !== undefined) yield [Metric.withAttributes(age, { group }), state.ageMs / 1000]
    if (state?.isOverdue === true) yield [Metric.withAttributes(overdue, { group }), 1]
  }
  for (const [member, node] of cluster.nodes) {
    if (failingBackups(node).length > 0) yield [Metric.withAttributes(failing, { member, step: "take" }), 1]
    if (node.backups?.copyProblem !== undefined) yield [Metric.withAttributes(failing, { member, step: "copy" }), 1]
  }
}
