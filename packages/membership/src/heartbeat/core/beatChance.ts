/**
 * The probability that a node sends a heartbeat to a peer in a round over SWIM. A node receives a bounded number of
 * heartbeats, however large the cluster is.
 */

/** Members that a node meets at random in a round, beside the voters. */
export const metPerRound = 2

/** Beats with news that a voter should get in a round from nodes without a vote. More such nodes take turns by chance. */
const guestBeatsPerRound = 64

/** Repeats that a node should get in a round. They reach a peer that could not act on the news at first. */
const repeatsPerRound = 0.1

/** Who could beat whom. */
export interface Meeting {
  readonly fromVoter: boolean
  readonly toVoter: boolean
  /** Number of members without a vote. */
  readonly guests: number
}

/** The chance that news is sent, and that payloads are sent which the peer has answered already. 1 or more is always. */
export const beatChance = ({
  fromVoter,
  guests,
  toVoter
}: Meeting): { readonly news: number; readonly repeats: number } => {
  if (!toVoter) return { news: 1, repeats: repeatsPerRound / metPerRound }
  const senders = fromVoter ? 1 : Math.max(1, guests)
  return { news: guestBeatsPerRound / senders, repeats: repeatsPerRound / senders }
}
