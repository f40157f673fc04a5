/** What the agents beside an engine's members add to its reading. */
import type { EngineMember, EngineReading } from "@coterie/election"

import { colocatedMember } from "../../core/colocatedMember.ts"
import { serverLabel } from "../../core/labels.ts"
import type { GroupsSeen } from "./chooseReadings.ts"

/** A member of the agents' cluster. */
export interface KnownAgent {
  readonly id: string
  readonly address: string | undefined
  readonly metadata: Readonly<Record<string, string>>
}

/** The member's name, address and aliases. */
export const namesOf = ({ address, aliases = [], name }: EngineMember): ReadonlyArray<string> =>
  address === undefined ? [name, ...aliases] : [name, address, ...aliases]

/** The agents whose `backend.url` leads to the member, or else the agent of its name. */
export const agentsBeside = (
  member: EngineMember,
  agents: ReadonlyArray<KnownAgent>,
  seen: GroupsSeen | undefined
): ReadonlyArray<KnownAgent> => {
  const names = namesOf(member)
  const observing = new Set(names.flatMap((name) => seen?.agents.get(name) ?? []))
  const known = agents.filter(({ id, metadata }) => observing.has(id) || names.includes(metadata[serverLabel] ?? ""))
  return known.length > 0 ? known : agents.filter(({ id }) => id === member.name)
}

/** Each member gets the ids of its agents as aliases, and their zone unless the engine knows one. */
export const withAgents = (
  reading: EngineReading,
  agents: ReadonlyArray<KnownAgent>,
  seen: GroupsSeen | undefined
): EngineReading => {
  const onItsHost = colocatedMember(agents)
  const taken = new Set(reading.members.flatMap(namesOf))
  const complete = (member: EngineMember): EngineMember => {
    const { address, aliases = [], host, name } = member
    const beside = agentsBeside(member, agents, seen)
    // A name of one member must not select another one.
    const ids = beside.map(({ id }) => id).filter((id) => !taken.has(id))
    const zone = member.zone ?? (beside[0] ?? onItsHost({ id: name, address: host ?? address }))?.metadata["zone"]
    return {
      ...member,
      ...(zone !== undefined && { zone }),
      ...(ids.length > 0 && { aliases: [...aliases, ...ids] })
    }
  }
  return { ...reading, members: reading.members.map(complete) }
}
