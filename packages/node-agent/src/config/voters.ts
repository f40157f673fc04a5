/** Who votes in the election among the agents. */
import { meshPeersMax } from "@coterie/membership/internal/core/clusterLimits"

import type { RuntimeConfig } from "./runtimeConfig.ts"

type Configured = Pick<RuntimeConfig, "election" | "membership" | "node">

/** The voters' ids: `election.voters`; without it the peers with SWIM, otherwise this node and its peers. */
export const votersOf = (config: Configured): ReadonlyArray<string> => {
  const { election, membership, node } = config
  const peers = membership.peers.map(({ id }) => id)
  return election.voters ?? (config.membership.mode === "swim" ? peers : [...new Set([node.id, ...peers])])
}

/** Whether any agent may lead, as a store decides who does. The election then has no voters. */
export const electsByStore = ({ election }: Pick<Configured, "election">): boolean => election.strategy === "store"

/** Whether a member votes, or may lead without votes; by default this node. */
export const hasVote = (config: Configured, member: string = config.node.id): boolean =>
  electsByStore(config) || votersOf(config).includes(member)

/**
 * What an operator should know of a node that follows the election without a vote: that may be meant, or a list made
 * for heartbeats.
 */
export const noVoteNotice = (config: Configured): string | undefined => {
  if (config.election.strategy === "none" || hasVote(config)) return undefined
  const list = config.election.voters === undefined ? "membership.peers, with SWIM the voters," : "election.voters"
  return `${config.node.id} has no vote and never leads: ${list} does not list it; to give it a vote, add it to that list on every node`
}

/** Without named voters, every agent sends heartbeats to all others in each round, which is costly in a long list. */
export const manyVotersNotice = (config: Configured): string | undefined => {
  const peers = votersOf(config).length - 1
  if (config.membership.mode !== "heartbeat" || peers <= meshPeersMax) return undefined
  const remedy =
    config.election.strategy === "none" || electsByStore(config)
      ? "use SWIM"
      : "name three or five election.voters, and restart all agents together"
  return `this agent sends a heartbeat to each of its ${peers} peers in every round; to save processor time, ${remedy}`
}
