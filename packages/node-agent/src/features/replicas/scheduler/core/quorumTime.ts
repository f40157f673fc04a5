/** Estimates how a move changes the time that a group needs to commit a write, if the group has its best leader. */

/** The round trips between nodes, as the coordinator knows them. */
export interface RoundTrips {
  /** In ms. Undefined until one of the two nodes has measured it. */
  readonly between: (one: string, other: string) => number | undefined
  /** Changes whenever a round trip does. */
  readonly version: number
  /** Whether some node's first measurements are still running. */
  readonly isStarting: boolean
  /** Balancing may slow a quorum down by this many ms. */
  readonly slowdownMax: number
}

type Distance = (one: string, other: string) => number

/** An unmeasured link counts as this slow where a move needs it, and as instant where a move gives it up. */
const unmeasuredMillis = 10_000

const assuming =
  ({ between }: RoundTrips, millis: number): Distance =>
  (one, other) =>
    one === other ? 0 : (between(one, other) ?? millis)

/** The round trip from the leader to the farthest voter of its nearest majority. */
const quorumAt = (leader: string, voters: ReadonlyArray<string>, distance: Distance): number =>
  voters.map((voter) => distance(leader, voter)).toSorted((one, other) => one - other)[Math.floor(voters.length / 2)] ??
  0

const fastest = (voters: ReadonlyArray<string>, distance: Distance): number =>
  Math.min(...voters.map((leader) => quorumAt(leader, voters, distance)))

/** In ms. */
export const fastestQuorum = (voters: ReadonlyArray<string>, trips: RoundTrips): number =>
  fastest(voters, assuming(trips, unmeasuredMillis))

/**
 * By how many ms, at most, a write gets slower when the voters change. It is sent from where the quorum was fastest
 * before, so a quorum that moves to another continent is slower, even if its voters there are close to each other.
 */
export const slowdown = (before: ReadonlyArray<string>, after: ReadonlyArray<string>, trips: RoundTrips): number => {
  const distance = assuming(trips, unmeasuredMillis)
  const quorums = after.map((leader) => quorumAt(leader, after, distance))
  const writeFrom = (place: string): number =>
    Math.min(...after.map((leader, index) => distance(place, leader) + (quorums[index] ?? 0)))
  // A place that was slower before is handicapped by as much.
  const least = Math.min(...before.map((place) => quorumAt(place, before, distance) + writeFrom(place)))
  return least - 2 * fastest(before, assuming(trips, 0))
}

/** Such as "n1-n4". */
export const unmeasuredLinks = (nodes: ReadonlyArray<string>, { between }: RoundTrips): ReadonlyArray<string> =>
  nodes.flatMap((one) =>
    nodes.flatMap((other) => (one < other && between(one, other) === undefined ? `${one}-${other}` : []))
  )
