/** Replica groups that do not work. Groups with the same fault share one finding. */
import type { ReplicaCopy, ReplicaGroup } from "@coterie/election"
import { listed, rule } from "@coterie/election/rules"

import { absence } from "../absence.ts"
import { groupsThat } from "../groupState.ts"
import type { SharedFacts } from "../sharedFacts.ts"
import { groupNames, takesPart, votersOf } from "../survival.ts"

/** Groups that fail because of the same replicas. `group` stands for them all. */
interface Stopped {
  readonly members: ReadonlyArray<string>
  readonly copies: ReadonlyArray<ReplicaCopy>
  readonly group: ReplicaGroup
  readonly groups: ReadonlyArray<ReplicaGroup>
}

const namesOf = (copies: ReadonlyArray<ReplicaCopy>) => copies.map(({ member }) => member)

const byCulprits = (
  groups: ReadonlyArray<ReplicaGroup>,
  culpritsOf: (group: ReplicaGroup) => ReadonlyArray<ReplicaCopy>
): ReadonlyArray<Stopped> =>
  [...Map.groupBy(groups, (group) => JSON.stringify(namesOf(culpritsOf(group)).toSorted())).values()].flatMap((same) =>
    same.slice(0, 1).map((group) => ({
      members: namesOf(culpritsOf(group)),
      copies: culpritsOf(group),
      group,
      groups: same
    }))
  )

const have = (groups: ReadonlyArray<ReplicaGroup>): string =>
  `${groupNames(groups)} ${groups.length === 1 ? "has" : "have"}`

/** Voters that run may have a quorum of their own, beside which a forced recovery would start a second one. */
const recoveryOf = ({ group }: Stopped): string | undefined =>
  group.recovery !== undefined &&
  votersOf(group).every((replica) => takesPart(group, replica) || replica.state === "cutOff")
    ? "they run, so check their logs, and the network to them"
    : group.recovery

const noCopy = rule({
  code: "group.noCopy",
  level: "outage",
  detect: (facts: SharedFacts) => byCulprits(groupsThat("noCopy", facts), ({ copies }) => copies),
  summary: ({ copies, groups }, { reading }) => `${have(groups)} no copy that serves: ${absence(reading, copies)}`,
  remedy: recoveryOf,
  page: {
    meaning:
      "Every replica of a group is down, such as the only replica of a stream. A group is a Raft group, a stream, a durable consumer or a shard.",
    seen: "No member that holds a replica takes part in the group.",
    remedy: "Start one of these members, with its data."
  }
})

const noQuorum = rule({
  code: "group.noQuorum",
  level: "outage",
  detect: (facts: SharedFacts) =>
    byCulprits(groupsThat("noQuorum", facts), (group) =>
      votersOf(group).filter((replica) => !takesPart(group, replica))
    ).map((found) =>
      found.groups.every(({ isForFailOver }) => isForFailOver === true)
        ? Object.assign(found, { level: "problem" as const })
        : found
    ),
  summary: ({ copies, groups }, { reading }) => `${have(groups)} no quorum: ${absence(reading, copies)}`,
  remedy: recoveryOf,
  page: {
    meaning:
      "Fewer than a majority of a group's voters take part, so the group can neither elect nor write. For the vote of the Sentinels that is a problem, not an outage: the primary serves, but nothing replaces it.",
    seen: "The missing voters are unreachable, or run without following a leader.",
    remedy:
      "Bring the missing voters back with their data. Use the engine's forced recovery only if they are gone for good: voters that still run may have a quorum of their own."
  }
})

const failOverSeconds = ({ failOverMillis = 30_000 }: ReplicaGroup): number => Math.ceil(failOverMillis / 1000)

const noLeader = rule({
  code: "group.noLeader",
  level: "outage",
  detect: (facts: SharedFacts) =>
    byCulprits([...groupsThat("noPrimary", facts), ...groupsThat("noLeader", facts)], ({ copies, leader }) =>
      copies.filter(({ member }) => member === leader)
    ),
  summary: ({ copies, group, groups }, { reading }) =>
    group.rule === "promotion"
      ? `${have(groups)} no primary that serves${copies.length === 0 ? "" : `: ${absence(reading, copies)}, and no replica has taken over`}`
      : `${have(groups)} no leader, though enough voters answer`,
  remedy: (found, { failing }) => {
    const voters = namesOf(votersOf(found.group))
    if (found.groups.every(({ isFailingOver }) => isFailingOver === true))
      return `wait up to ${failOverSeconds(found.group)} s: the engine is about to fail over by itself; if it does not, read the members' logs`
    if (found.group.rule === "promotion") return recoveryOf(found)
    return voters.some((name) => failing?.has(name) === true)
      ? "fix the problems reported for them"
      : `if this persists, check the logs and disks of ${listed(voters)}, and the network between them`
  },
  page: {
    meaning:
      "Enough voters run, but none of them leads; or a primary is down, and no replica has taken over. An election or a failover ends this within seconds.",
    seen: "No member that answers names a leader that serves.",
    remedy:
      "Fix the other findings first. If it persists, check the voters' logs and disks, and the network between them."
  }
})

const unknown = rule({
  code: "group.unknown",
  level: "problem",
  impairs: "view",
  detect: (facts: SharedFacts) => byCulprits(groupsThat("unread", facts), ({ copies }) => copies),
  summary: ({ groups }) => `no member of ${groupNames(groups)} can be read`,
  page: {
    meaning: "No member of a group can be read, although the group may work, as after a change of password.",
    seen: "No member responds, but a majority of them may be running.",
    remedy: "Fix the cause that `member.silent` reports."
  }
})

export const groupRules = [noCopy, noQuorum, noLeader, unknown]
