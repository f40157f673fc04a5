import type { EngineMember, EngineReading, ReplicaCopy, ReplicaGroup } from "@coterie/election"

/** Members n1, n2, ... on these hosts. */
export const membersOn = (...hosts: ReadonlyArray<string>): Array<EngineMember> =>
  hosts.map((host, index) => ({ name: `n${index + 1}`, address: `${host}:${4001 + index}` }))

/** A group of these copies, led by the first unless it is down. */
export const groupOf = (
  name: string,
  copies: Record<string, ReplicaCopy["state"]>,
  more: Partial<ReplicaGroup> = {}
): ReplicaGroup => {
  const all = Object.entries(copies).map(([member, state]) => ({ member, state, canLead: true }))
  const leader = all[0]?.state === "current" ? all[0].member : undefined
  return { kind: "group", name, rule: "quorum", leader, copies: all, ...more }
}

export const readingOf = (
  members: ReadonlyArray<EngineMember>,
  ...groups: ReadonlyArray<ReplicaGroup>
): EngineReading => ({ members, groups, findings: [], unchecked: [] })
