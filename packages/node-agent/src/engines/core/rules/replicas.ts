/** Replicas that do not keep up with a working group. A member gets one finding for all its groups. */
import type { ReplicaCopy, ReplicaGroup } from "@coterie/election"
import { rule } from "@coterie/election/rules"

import { groupsThat } from "../groupState.ts"
import type { SharedFacts } from "../sharedFacts.ts"
import { groupNames } from "../survival.ts"

/** The members that answer, each with the groups in which its replica matches. */
const membersWhose = (facts: SharedFacts, matches: (replica: ReplicaCopy, group: ReplicaGroup) => boolean) => {
  const found = groupsThat("works", facts).flatMap((group) =>
    group.copies
      .filter((replica) => group.rule !== "vote" && !facts.unreachable.has(replica.member) && matches(replica, group))
      .map(({ follows, member }) => ({
        member,
        follows,
        group,
        subject: follows === undefined ? undefined : `${follows} instead of ${group.leader}`
      }))
  )
  return [...Map.groupBy(found, ({ member, subject }) => JSON.stringify([member, subject])).values()].flatMap((same) =>
    same.slice(0, 1).map((first) =>
      Object.assign(first, {
        members: [first.member],
        groups: groupNames(same.map(({ group }) => group))
      })
    )
  )
}

/** A leader that lacks its links is at fault, not the followers that lose it. */
const lostUnlinkedLeader = ({ unlinked }: SharedFacts, { state }: ReplicaCopy, { leader = "" }: ReplicaGroup) =>
  state === "cutOff" && unlinked.has(leader)

const twoLeaders = rule({
  code: "group.twoLeaders",
  level: "problem",
  detect: (facts: SharedFacts) =>
    membersWhose(
      facts,
      (replica, group) => replica.follows !== undefined && !lostUnlinkedLeader(facts, replica, group)
    ),
  summary: ({ follows, group, groups, member }) =>
    `${member} takes ${follows} for the leader of ${groups}, and the others take ${group.leader}`,
  remedy: ({ group, member }) => `if this persists, check the network between ${member} and ${group.leader}`,
  page: {
    meaning: "A member follows another leader than the rest do. That is normal for a moment after an election.",
    seen: "Each member names its leader.",
    remedy: "If it persists, check the network between that member and the leader."
  }
})

const cutOff = rule({
  code: "copy.cutOff",
  level: "problem",
  detect: (facts: SharedFacts) =>
    membersWhose(
      facts,
      (replica, group) =>
        replica.follows === undefined &&
        ["cutOff", "down"].includes(replica.state) &&
        !lostUnlinkedLeader(facts, replica, group)
    ),
  summary: ({ groups, member }) => `${member} runs, but does not follow the leader of ${groups}`,
  remedy: ({ member }) =>
    `check the network between ${member} and the leader, in both directions; then its log and its disk`,
  page: {
    meaning: "A member runs, but does not follow the leader. Its data grows stale, and its vote is missing.",
    seen: "It answers Coterie, but has no leader, or the leader reports it as offline.",
    remedy: "Check the network between the member and the leader, in both directions. Then read its log."
  }
})

const behind = rule({
  code: "copy.behind",
  level: "problem",
  lasts: 30_000,
  detect: (facts: SharedFacts) =>
    membersWhose(facts, ({ follows, state }) => follows === undefined && state === "behind"),
  summary: ({ groups, member }) => `${member} has not caught up with ${groups}`,
  remedy: "if this persists, check its disk, its processor and its log",
  page: {
    meaning: "A replica follows the leader, but has not caught up. That is normal for a while after a restart.",
    seen: "Its position lags behind the leader's, or the engine reports that it is not current.",
    remedy: "If it persists, check the member's disk, its processor and its log."
  }
})

export const replicaRules = [twoLeaders, cutOff, behind]
