/** Describes a move in a few words, such as "t2: n1 -> n5" or "t2: a new replica on n5". */
export const describeMove = (move: {
  readonly group: string
  readonly from?: string | undefined
  readonly to: string
}): string => `${move.group}: ${move.from === undefined ? `a new replica on ${move.to}` : `${move.from} -> ${move.to}`}`

/** Why a move is made, by its cause. */
export const moveReasons = {
  dead: "a voter is dead",
  missing: "the group has too few voters",
  draining: "the node is drained",
  zone: "too many voters share a zone",
  balance: "the load is uneven"
} as const

/** What `restart` prints while it waits for a move. */
export const movingReplica = (move: Parameters<typeof describeMove>[0]) => `a replica is moving (${describeMove(move)})`
