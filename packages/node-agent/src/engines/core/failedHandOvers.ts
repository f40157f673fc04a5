/**
 * The handovers that paused writes and failed. Each agent publishes its own in a label, so that the next elected agent
 * does not repeat them.
 */
import type { ReplicaGroup } from "@coterie/election"

/** Its value lists them, the newest first. */
export const failedLabel = "coterie/failed-handovers"

const labelLengthMax = 256

/** The term changes with the next primary, which ends the entry. A Sentinel's names contain no spaces. */
const entryOf = ({ name, term }: ReplicaGroup): string => `${term}:${name}`.slice(0, labelLengthMax)

/** The label with this group added. The oldest entries give way. */
export const withFailure = (label: string | undefined, group: ReplicaGroup): string =>
  [entryOf(group), label ?? ""].join(" ").trim().slice(0, labelLengthMax)

/** Whether the label says that the group's present primary could not be handed over. */
export const hasFailure = (label: string | undefined, group: ReplicaGroup): boolean =>
  label?.split(" ").includes(entryOf(group)) === true
