/**
 * Slots that may contain a very large key. Valkey does not report memory by slot, so large keys are detected only after
 * they have been migrated. Balancing these slots by their estimates would pass the key from primary to primary, so they
 * stay where they are.
 */
import type { ClusterView } from "./clusterView.ts"
import type { Job } from "./cutJobs.ts"
import type { PlacedJob } from "./nextStep.ts"
import type { Reading } from "./slotLoads.ts"

/** The slots of a job that brought far more than its estimate, and how many bytes it brought. */
export type LargeKeys = Pick<Job, "bytes" | "slots">

/** Less memory than this is no load. */
const excessMin = 10e6

/**
 * The job's slots, if the view after it shows half a fair share more than the estimate at its target. The size of a
 * single slot is known from then on.
 */
export const findLargeKeys = (
  { bytes, slots, source, target }: PlacedJob,
  { primaries }: ClusterView
): LargeKeys | undefined => {
  const grownBytes = (primaries.find(({ id }) => id === target.id)?.usage.dataBytes ?? 0) - target.usage.dataBytes
  // The source may not have freed its copy yet, so it counts with what it had before.
  const before = primaries.map((primary) => [source, target].find(({ id }) => id === primary.id) ?? primary)
  const fairShare = before.reduce((sum, { usage }) => sum + usage.dataBytes, 0) / primaries.length
  const isFarMore = grownBytes - bytes >= Math.max(excessMin, fairShare / 2)
  return isFarMore && slots.length > 1 ? { slots, bytes: grownBytes } : undefined
}

/** Whether the slots still hold half of what they brought. Otherwise the key was deleted, or has shrunk. */
export const areStillLarge = ({ bytes, slots }: LargeKeys, reading: Reading["slots"]): boolean =>
  slots.reduce((sum, slot) => sum + (reading[slot]?.memory ?? 0), 0) >= bytes / 2
