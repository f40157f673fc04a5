/**
 * What hosts and the coordinator say about copies of shards' state. These are optional fields of renewals and their
 * responses.
 *
 * Both sides send their whole list each time, as one letter per shard. So a lost, late or duplicated message needs no
 * repair.
 */

/** The most shards that a kind with state may have: its lists must fit into one message beside the leases. */
export const statefulShardsMax = 4096

/** How far a copy has come. `behind` and `warm` ones answer reads; a `failing` one could not be loaded so far. */
export const copyState = { none: ".", loading: "l", failing: "f", behind: "b", warm: "w" } as const

/**
 * Why a host is to have a copy. The `next` owner loads at once, a `learner` when the host has room, and a `standby`
 * after the learners. The `owner` and a `spare` only keep what they have.
 */
export const copyRole = { none: ".", owner: "o", next: "n", learner: "l", standby: "s", spare: "x" } as const

/** The copies of a host. Only hosts whose shards have state send it. */
export interface HostCopies {
  /** How many standbys each shard should have. The largest number among the hosts counts. */
  readonly standbys: number
  /** How long to wait for a copy to get warm. The longest time among the hosts counts. */
  readonly warmUpMillis: number
  /** One letter of `copyState` per shard. */
  readonly states: string
  /** One letter of `copyRole` per shard, as the host was told last. A new coordinator continues from here. */
  readonly roles: string
}

/** What operators want to know about the copies of a host. */
export interface CopiesReport {
  /** `[shard, age in ms, ...]` of the oldest copies, oldest first. */
  readonly ages: ReadonlyArray<number>
  /** The first few copies whose latest `open` or `catchUp` failed. */
  readonly errors: ReadonlyArray<{ readonly shard: number; readonly lastError: string }>
}
