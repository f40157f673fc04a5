/** Whether a replica group works, and if not, what it lacks. */
import type { ReplicaGroup } from "@coterie/election"

import type { SharedFacts } from "./sharedFacts.ts"
import { survives, takesPart } from "./survival.ts"

/** `unread`: no member answers, as after a change of password, so a quorum may well exist. */
export type GroupState = "works" | "unread" | "noCopy" | "noQuorum" | "noPrimary" | "noLeader"

/** The groups that are in this state. */
export const groupsThat = (state: GroupState, facts: SharedFacts): ReadonlyArray<ReplicaGroup> =>
  facts.groups.filter((group) => stateOf(group, facts) === state)

const stateOf = (group: ReplicaGroup, { unreachable }: SharedFacts): GroupState => {
  const { copies, leader, rule } = group
  const isUnread = leader === undefined && rule === "quorum" && copies.every(({ member }) => unreachable.has(member))
  if (isUnread && survives({ ...group, leader: "" }, new Set())) return "unread"
  if (copies.length > 0 && rule !== "vote" && copies.every(({ state }) => state === "down")) return "noCopy"
  if (rule === "promotion")
    return copies.some((replica) => replica.member === leader && takesPart(group, replica)) ? "works" : "noPrimary"
  if (copies.length > 0 && !survives(group, new Set())) return "noQuorum"
  return leader === undefined && rule === "quorum" ? "noLeader" : "works"
}
