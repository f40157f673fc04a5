/** Real agents that know each other. */
import { assert } from "@effect/vitest"

import { LeaderReport } from "../../src/runtime/election/responses.ts"
import { agentConfig, BrokenPromise, eventually, freePorts, type RunningAgent, startAgent } from "./AgentProcess.ts"

/**
 * Starts agents of one cluster; `settings` are the other sections of their configuration, without `peers` of
 * `membership`.
 */
export const startCluster = async (
  ids: ReadonlyArray<string>,
  { membership, settings }: { readonly membership: string; readonly settings: string }
): Promise<Map<string, RunningAgent>> => {
  const ports = await freePorts(ids.length)
  const peers = ids.map((id, index) => `{ id: ${id}, address: "http://127.0.0.1:${ports[index]}" }`)
  const more = `membership: { ${membership}, peers: [${peers.join(", ")}] }\n${settings}`
  const agents = await Promise.all(ids.map((id, index) => startAgent(agentConfig(id, more, ports[index]))))
  return new Map(agents.map((agent, index) => [ids[index] ?? "", agent]))
}

/** Has leadership go to this node, wherever it is. */
export const makeLead = async (agents: ReadonlyMap<string, RunningAgent>, to: string): Promise<void> => {
  const { url } = agents.get(to) ?? assert.fail(`${to} is none of the agents`)
  await eventually(
    async () => {
      const leader = await agreedLeader(agents)
      // Refused while the agents still meet, or while leadership is on its way.
      if (leader !== to)
        await fetch(`${url}/v1/leader/transfer`, {
          method: "POST",
          headers: { "content-type": "application/json" },
          body: JSON.stringify({ to })
        })
      return leader
    },
    (leader) => leader === to
  )
}

/** Waits until all agents name the same leader, and returns it. Fails at once if it sees a second leader. */
export const agreedLeader = async (agents: ReadonlyMap<string, RunningAgent>): Promise<string> => {
  const audit = makeLeaderAudit()
  const leaders = await eventually(
    async () => {
      const reports = await Promise.all([...agents.values()].map(({ read }) => read(LeaderReport, "/leader")))
      audit(reports)
      return reports.map(({ leader }) => leader)
    },
    (seen) => seen[0] !== undefined && new Set(seen).size === 1
  )
  return leaders[0] ?? ""
}

/**
 * The agents of a round respond at different moments, so a handover may show two leaders in it. But each has its own
 * term, and terms never fall.
 */
const makeLeaderAudit = () => {
  const leaders = new Map<number, string>()
  return (round: ReadonlyArray<LeaderReport>) => {
    const highest = Math.max(...leaders.keys())
    for (const { isLeader, leader, self, term } of round) {
      if (!isLeader || leader !== self || term === undefined) continue
      const other = leaders.get(Math.max(term, highest)) ?? self
      if (other !== self) throw new BrokenPromise(`${self} leads in term ${term}, beside ${other}`)
      leaders.set(term, self)
    }
  }
}
