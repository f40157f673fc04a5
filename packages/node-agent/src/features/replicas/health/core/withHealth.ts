/**
 * Adds the replicas' health to a reading. Every handover and stop goes by a reading, so none of them needs a rule of
 * its own.
 */
import type { EngineReading, Finding, ReplicaCopy } from "@coterie/election"
import { listed, rule, shellLine } from "@coterie/election/rules"

import { type MarkKind, markOf, type Marks } from "../../model/core/marks.ts"
import type { Named } from "../../model/core/Named.ts"
import { describeHealth } from "../../model/core/replicaHealth.ts"
import type { ReplicaHealth } from "../../model/responses.ts"
import { isDrift, isExplained, knownIn } from "./judgeData.ts"

const damaged = rule({
  code: "replicas.damaged",
  level: "problem",
  impairs: "copy",
  detect: (marked: ReadonlyArray<Named & { readonly health: ReplicaHealth }>) =>
    marked.map((one) => ({ ...one, members: [one.name], subject: `group ${one.group}` })),
  summary: ({ group, health, name }) => `group ${group}: ${describeHealth(name, health)}`,
  remedy: ({ group }) => `check its disk; coterie why replicas ${group} shows the progress of its rebuild`,
  page: {
    meaning:
      "A replica's data is wrong. It gets no clients, no backups and no handover, and the agents rebuild it from the other voters.",
    seen: "Its file has a broken page that another replica lacks, or it completed a snapshot just as its disk filled up. The mark lasts until the replica is gone.",
    remedy: "Check its disk. If you know that its data is right, run `coterie group clear-mark`."
  }
})

/** The stored findings about a reading's replicas. */
type Stored = (kind: MarkKind) => ReadonlyArray<Named & { readonly reason?: string | undefined }>

/** One case for each group. It gives the reason of its first replica, which names all sides. */
const byGroup = (kind: MarkKind) => (stored: Stored) =>
  [...Map.groupBy(stored(kind), ({ group }) => group)].map(([group, all]) => ({
    group,
    reason: all[0]?.reason,
    members: all.map(({ name }) => name),
    subject: `group ${group}`
  }))

const differs = rule({
  code: "replicas.differs",
  level: "problem",
  impairs: "copy",
  detect: byGroup("differs"),
  summary: ({ group, reason }) => `group ${group}: ${reason}`,
  remedy: ({ group }) =>
    `compare the replicas, and give up the wrong one with ${shellLine(["coterie", "group", "discard", group])} NODE; if the majority is wrong, use coterie group recover`,
  page: {
    meaning:
      "A group's replicas have different data, and nothing shows which side is right. The agents rebuild neither side. A replica that differs gets no handover and no vote, and is not copied to a new replica. If a majority agrees against it, it gets no backup either.",
    seen: "A comparison of the data has found a difference, or writes have failed on only some replicas. The finding lasts until a comparison of all voters agrees.",
    remedy:
      "Compare the data. `coterie group discard` rebuilds one replica from the others, and `coterie group recover --from NODE` rebuilds the others from one. `coterie group clear-mark` declares that a replica is right."
  }
})

const drifts = rule({
  code: "replicas.drifts",
  level: "note",
  atStop: "tolerated",
  detect: byGroup("drifts"),
  summary: ({ group, reason }) => `group ${group}: ${reason}`,
  remedy: "have the client send the value, instead of a DEFAULT or a trigger that uses the time or a random number",
  page: {
    meaning:
      "Each replica computes some values by itself, so clients see other values after a failover. A statement that selects rows by such a value changes different rows on each replica. The note holds nothing back.",
    seen: "A comparison has found different values in a column whose default or trigger uses the time or a random number.",
    remedy: "Send such values from the client, and overwrite the old ones with an `UPDATE`."
  }
})

const uncompared = rule({
  code: "replicas.uncompared",
  level: "note",
  atStop: "tolerated",
  detect: byGroup("diskFull"),
  summary: ({ group, members }) => `group ${group}: ${listed(members)} may have skipped writes on a full disk`,
  remedy: "wait for the next comparison, which needs all voters and a pause between two writes",
  page: {
    meaning: "A replica kept running on a full disk, and has not been compared with all other voters since.",
    seen: "An agent of an earlier release has stored that the disk was full.",
    remedy: "Wait. If the group's writes never pause, compare the data yourself, and run `coterie group clear-mark`."
  }
})

export const dataRules = [damaged, differs, drifts, uncompared]

export const withHealth = (
  reading: EngineReading,
  marks: Marks,
  healthOf: (replica: Named) => ReplicaHealth
): EngineReading => {
  const all = reading.groups.flatMap(({ copies, name: group }) =>
    copies.map(({ member: name }) => ({ group, name, health: healthOf({ group, name }) }))
  )
  const marked = all.filter(({ health }) => health.state === "damaged")
  const has = knownIn(reading, marks)
  const isMarked = (name: string) => marked.some((one) => one.name === name)
  const stored: Stored = (kind) => all.flatMap((one) => (isMarked(one.name) ? [] : (markOf(marks, one, kind) ?? [])))
  const lasting = [differs, drifts, uncompared].flatMap(({ find }) => find(stored))
  // The stored finding stands for the engine's, which comes and goes with the depth of a reading.
  const isStored = (finding: Finding) =>
    finding.evidence !== undefined &&
    finding.evidence.kind !== "corrupt" &&
    finding.level !== "outage" &&
    finding.members.every((name) => stored(isDrift(finding) ? "drifts" : "differs").some((one) => one.name === name))
  const states = new Map(all.map(({ health, name }) => [name, health.state]))
  const ranked = (replica: ReplicaCopy): ReplicaCopy => {
    const state = states.get(replica.member)
    // The reading itself shows a replica that is down or isolated, but one on a hung disk may still respond.
    if (state === "hung") return { ...replica, unfit: { reason: "hangs" } }
    return state === "unstable" ? { ...replica, lastResort: "keeps exiting" } : replica
  }
  return {
    ...reading,
    groups: reading.groups.map((group) => ({ ...group, copies: group.copies.map(ranked) })),
    findings: [
      ...damaged.find(marked),
      ...lasting,
      ...reading.findings.filter((finding) => !isExplained(finding, has) && !isStored(finding))
    ]
  }
}
