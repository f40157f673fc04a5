/**
 * Combines what all agents observe. The result is cheap to get, and supplies the engine's reading and the facts about
 * the agents.
 */
import type { PolledGroup } from "../../../engines/groups/core/polledGroups.ts"
import type { AgentObservation } from "../observe/Observation.ts"

/** An agent that is dead or has left. */
export interface GoneAgent {
  readonly id: string
  readonly state: "dead" | "left"
  readonly address: string | undefined
  /** Replicas that it sat beside, as far as this node has heard. */
  readonly replicas: ReadonlyArray<string>
  /** What answers at its address, if it is not the agent, such as "N1 lives there, not n1". */
  readonly instead?: string | undefined
  /** It is only suspected, or is starting or stopping, so nobody should be told to start it. */
  readonly isInDoubt?: boolean | undefined
  /** The agent is running but rejects this node's messages. */
  readonly refuses?: boolean | undefined
  /** Why it refuses, unless the two have no key in common. */
  readonly refusal?: string | undefined
}

/** The groups and the agents beside them. */
export interface ClusterView {
  /** What each live agent sees. */
  readonly observations: ReadonlyArray<AgentObservation>
  readonly groups: ReadonlyArray<PolledGroup>
  readonly gone: ReadonlyArray<GoneAgent>
  /** Why live agents are missing from `observations`, by agent. */
  readonly unread?: ReadonlyMap<string, string>
}
