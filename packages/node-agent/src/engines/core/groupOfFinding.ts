/** Which of an engine's independent groups a finding is about. */
import type { Finding, ReplicaGroup } from "@coterie/election"

import { titleOf } from "./leadership.ts"

/**
 * In a reading of several groups, each subject begins with its group. A name may have a colon, so the longest name that
 * fits counts.
 */
export const groupOfFinding = (
  { subject = "" }: Finding,
  groups: ReadonlyArray<ReplicaGroup>
): ReplicaGroup | undefined =>
  groups
    .filter((group) => group.kind === "group" && `${subject}: `.startsWith(`${titleOf(group)}: `))
    .toSorted((one, other) => other.name.length - one.name.length)[0]
