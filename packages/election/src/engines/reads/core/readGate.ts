/**
 * Decides whether a replica may serve a read from its local data. All times are on the monotonic clock of the process
 * that decides.
 *
 * A replica closes a timestamp in two steps: it notes the time, and only then fetches and applies all that is
 * committed.
 */

/** How far a replica has come. */
export interface ReplicaProgress {
  /** It has applied every write that was acknowledged before this time. Minus infinity until it has caught up once. */
  readonly closedMillis: number
  /** It has applied at least this position of the log. */
  readonly position: number
}

/** What a read asks of a replica. */
export interface ReadDemand {
  /** From `stalenessMillisOf`. */
  readonly stalenessMillis: number
  /** A position that the replica must have applied. */
  readonly after?: number | undefined
  /** When the read arrived. */
  readonly askedAtMillis: number
}

/**
 * The most real time that can have passed between the closed timestamp and `atMillis`, on a clock that runs slow by up
 * to `drift`, a part of 1.
 */
export const replicaAgeMillis = ({ closedMillis }: ReplicaProgress, atMillis: number, drift: number): number =>
  Math.max(0, atMillis - closedMillis) / (1 - drift)

/**
 * Whether a replica is fresh enough to serve a read at once. Otherwise the read waits for a catch-up that begins after
 * it arrived, and fails if the position is still below `after` then. A strong read always waits: equal clock readings
 * don't show which event came first.
 */
export const mayServeRead = (replica: ReplicaProgress, demand: ReadDemand, drift: number): boolean =>
  demand.stalenessMillis > 0 &&
  replica.closedMillis > Number.NEGATIVE_INFINITY &&
  replica.position >= (demand.after ?? Number.NEGATIVE_INFINITY) &&
  replicaAgeMillis(replica, demand.askedAtMillis, drift) <= demand.stalenessMillis
