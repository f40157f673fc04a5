/** Adds the replicas' health to a reading. Every handover and stop goes by a reading, so none of them needs a rule of its own. */
import type { EngineReading, Finding, ReplicaCopy } from "@coterie/election"
import { rule } from "@coterie/election/rules"

import type { Named } from "../../model/core/membershipRecord.ts"
import { describeHealth } from "../../model/core/replicaHealth.ts"
import type { ReplicaHealth } from "../../model/responses.ts"

export const damaged = rule({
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
    seen: "Its file is corrupt, or two of these hold: its disk was full, writes have failed only there, and its data differs from that of the majority. The mark lasts until the replica is gone.",
    remedy: "Check its disk. If you know that its data is right, run `coterie group clear-mark`."
  }
})

export const withHealth = (
  reading: EngineReading,
  healthOf: (replica: Named) => ReplicaHealth
): EngineReading => {
  const all = reading.groups.flatMap(({ copies, name: group }) =>
    copies.map(({ member: name }) => ({ group, name, health: healthOf({ group, name }) }))
  )
  const marked = all.filter(({ health }) => health.state === "damaged")
  const areMarked = (names: ReadonlyArray<string>) =>
    names.length > 0 && names.every((name) => marked.some((one) => one.name === name))
  // A difference from a damaged replica is no fault.
  const isExplained = ({ evidence, members }: Finding) =>
    evidence !== undefined &&
    (areMarked(members) || (evidence.kind !== "corrupt" && areMarked(evidence.witnesses)))
  const states = new Map(all.map(({ health, name }) => [name, health.state]))
  const ranked = (copy: ReplicaCopy): ReplicaCopy => {
    const state = states.get(copy.member)
    // The reading itself shows a replica that is down or isolated, but one on a hung disk may still respond.
    if (state === "hung") return { ...copy, unfit: { reason: "hangs" } }
    return state === "unstable" ? { ...copy, lastResort: "keeps exiting" } : copy
  }
  return {
    ...reading,
    groups: reading.groups.map((group) => ({ ...group, copies: group.copies.map(ranked) })),
    findings: [...damaged.find(marked), ...reading.findings.filter((finding) => !isExplained(finding))]
  }
}
