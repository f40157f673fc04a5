/**
 * Finds remaining agents whose `backend.url` points to a departing server. They would lose their connection to the
 * cluster.
 */
import { serverLabel } from "../../../core/labels.ts"

interface Agent {
  readonly id: string
  readonly metadata: Readonly<Record<string, string>>
}

/** One blocker for each of the `staying` agents that belongs to one of these servers. */
export const dependentAgents = (staying: ReadonlyArray<Agent>, servers: ReadonlyArray<string>) =>
  staying
    .filter(({ metadata }) => servers.includes(metadata[serverLabel] ?? ""))
    .map(({ id }) => ({
      problem: `the agent ${id} reaches the cluster through a server that would leave`,
      remedy: `point its backend.url at a server that stays and restart it, or stop it; to take it out with its server, run coterie decommission ${id}`
    }))
