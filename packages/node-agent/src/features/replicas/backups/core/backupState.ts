/** Combines the nodes' reports about their backups. A dead node's files don't count, because nobody can restore them. */
import { isSuspended } from "../../model/core/groupSettings.ts"
import type { ClusterState, NodeStatus } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"

/** A backup is overdue after one and a half intervals, and this long. */
const graceMillis = 30_000

export interface BackupState {
  /** Of the latest backup of the group's current id. */
  readonly ageMs: number | undefined
  readonly isOverdue: boolean
}

/** Undefined if the group has neither a backup nor a schedule. */
export const backupStateOf = ({ registered }: CoordinatedGroup, { nodes }: ClusterState): BackupState | undefined => {
  if (registered === undefined) return undefined
  let age = Infinity
  let waited = 0
  let every = Infinity
  for (const { backups, clock } of nodes.values()) {
    if (backups === undefined || clock === undefined) continue
    const { everyMs = Infinity, since = clock } = backups.scheduled[registered.id] ?? {}
    age = Math.min(age, clock - (backups.latest[registered.id] ?? -Infinity))
    waited = Math.max(waited, clock - since)
    every = Math.min(every, everyMs)
  }
  if (age === Infinity && every === Infinity) return undefined
  const ageMs = age === Infinity ? undefined : Math.max(0, age)
  return { ageMs, isOverdue: !isSuspended(registered) && (ageMs ?? waited) > 1.5 * every + graceMillis }
}

/** The groups that the node keeps failing to back up, by name. */
export const failingBackups = ({ backups }: NodeStatus) =>
  Object.values(backups?.scheduled ?? {})
    .filter(({ problem }) => problem !== undefined)
    .toSorted((one, other) => (one.group < other.group ? -1 : 1))
