/** Gives each member of an engine an agent: its id and its ports. */

/** A node of the engine. */
export interface Member {
  /** As the engine names it: any text. */
  readonly name: string
  /** Where the other machines reach its machine; an IPv6 address is in brackets. */
  readonly host: string
  /** Where the agent beside it reaches it. */
  readonly url: string
}

/** The agent beside a member. */
export interface AgentPlace extends Member {
  /** Safe in a file name, in YAML and in a shell. */
  readonly id: string
  readonly apiPort: number
  readonly peerPort: number
}

/** Leaves room for an agent's other listeners. */
const portStep = 10

/**
 * Ids stay distinct on file systems that ignore letter case. `isLocal` tells the hosts that mean one machine, however
 * they are written.
 */
export const agentPlaces = (
  members: ReadonlyArray<Member>,
  firstPort: number,
  isLocal: (host: string) => boolean
): ReadonlyArray<AgentPlace> => {
  const taken = new Set<string>()
  const agentsOn = new Map<string, number>()
  return members.map((member) => {
    const plain =
      member.name
        .replaceAll(/[^\w.]+/g, "-")
        .slice(0, 60)
        .replaceAll(/^[-._]+|[-._]+$/g, "") || "node"
    let id = plain
    for (let count = 2; taken.has(id.toLowerCase()); count++) id = `${plain}-${count}`
    taken.add(id.toLowerCase())
    const machine = isLocal(member.host) ? "" : member.host.toLowerCase()
    const earlier = agentsOn.get(machine) ?? 0
    agentsOn.set(machine, earlier + 1)
    const apiPort = firstPort + portStep * earlier
    return { ...member, id, apiPort, peerPort: apiPort + 1 }
  })
}
