/** The steps of a migration, from the states that Valkey and Redis name. */

/**
 * In their order. `prepare`: until the source takes its snapshot; `copy`: the keys, and what is written meanwhile;
 * `hand_over`: the source holds writes back and gives the slots up; `confirm`: most primaries hear of the new owner.
 */
export const migrationSteps = ["prepare", "copy", "hand_over", "confirm"] as const
export type MigrationStep = (typeof migrationSteps)[number]

/** The step of a migration that has not ended. A state that is not known belongs to the first step. */
export const stepIn = (state: string): MigrationStep => {
  switch (state) {
    case "snapshotting":
    case "replicating":
    case "send-bulk-and-stream":
    case "send-stream":
    case "accumulate-buffer":
    case "streaming-buffer":
      return "copy"
    case "waiting-to-pause":
    case "failover-paused":
    case "failover-granted":
    case "handoff":
    case "stream-eof":
    case "wait-stream-eof":
    case "takeover":
      return "hand_over"
    default:
      return "prepare"
  }
}
