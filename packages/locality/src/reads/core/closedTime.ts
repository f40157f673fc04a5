/**
 * Closed time: the latest time before which a replica is known to have every acknowledged write. A read's age counts
 * from there.
 *
 * A replica cannot tell from its own data how far behind it is. Behind a slow link, n3 keeps hearing from the leader
 * while its data grows old. Even a leader may have been deposed without knowing it. So a round notes the time, say 10.0
 * s, and then asks for a position that a majority confirms, say 812. Once n3 is seen to have applied 812, the time 10.0
 * s is closed, and a read at 12.0 s is at most 2 s stale. The order matters. If the round took the time of the
 * response, 10.2 s, it would vouch for a write that was acknowledged at 10.1 s as 813.
 *
 * What must hold: a time closes only when the replica has applied a position that was requested after it. If rounds
 * fail, the closed time stands still, and reads become strong as they outgrow their bound. If n3 reports a new `run` or
 * its position goes back, it may have lost data. Its closed time is then forgotten, and a new `life` begins. A restart
 * changes the `run` of rqlite and NATS, but not of etcd.
 *
 * A cached value keeps the closed time from before it was read (`Stamp`). While the replica reports no change, the
 * value is still what a new read would return, so its closed time advances too.
 *
 * All times are on this process's monotonic clock; no two clocks are compared. `../trackReplica.ts` runs the rounds,
 * and `../gatedRead.ts` and `../readCache.ts` use the result.
 */

/** A time, and the position that a majority confirmed after it. */
export interface Round {
  readonly beganMillis: number
  readonly position: number
}

/** What the replica says about itself; see `ReadableState` of `@coterie/election`. */
export interface Observation {
  readonly position: number | undefined
  readonly run: string
  readonly lastChange: string | undefined
}

/** What is known about the replica. */
export interface Tracker {
  /** Minus infinity until this run has closed a time. */
  readonly closedMillis: number
  /** Minus infinity until this run has reported a position. */
  readonly position: number
  readonly run: string | undefined
  readonly lastChange: string | undefined
  /** Rises when the replica restarts or goes back. A read counts only if it began and ended in one life. */
  readonly life: number
  /** Rises whenever the data may have changed. */
  readonly dataVersion: number
  /** Data that was read during this `dataVersion` has every write that was acknowledged before this time. */
  readonly unchangedMillis: number
  /** Confirmed rounds that the replica has not applied yet, oldest first. */
  readonly open: ReadonlyArray<Round>
}

/** What a copy of some data, such as an entry of a cache, remembers from before it was read. */
export type Stamp = Pick<Tracker, "closedMillis" | "dataVersion">

const never = Number.NEGATIVE_INFINITY

/** Enough for a replica that is always 30 s behind, at two rounds a second. */
const openMax = 64

/** The `Tracker` of a replica that has not been observed yet. */
export const untracked: Tracker = {
  closedMillis: never,
  position: never,
  run: undefined,
  lastChange: undefined,
  life: 0,
  dataVersion: 0,
  unchangedMillis: never,
  open: []
}

/**
 * Adds a round that a majority has confirmed. Older rounds stay: a replica that always lags a little would never reach
 * the newest.
 */
export const confirm = (tracker: Tracker, round: Round): Tracker => {
  if (round.beganMillis <= tracker.closedMillis) return tracker
  const open = [...tracker.open, round].toSorted((a, b) => a.beganMillis - b.beganMillis)
  // A full list drops its second newest round. The newest must stay: after a restore from a backup, the replica never reaches the older ones.
  return { ...tracker, open: open.length > openMax ? open.toSpliced(-2, 1) : open }
}

/** Takes in what the replica says, and closes the rounds that it has applied. Observations must not overlap. */
export const observe = (tracker: Tracker, observation: Observation): Tracker => {
  const { lastChange, run } = observation
  // A starting replica reports no position, and so closes no round.
  const position = observation.position ?? never
  const isSameLife = run === tracker.run && position >= tracker.position
  const isUnchanged = isSameLife && lastChange !== undefined && lastChange === tracker.lastChange
  const applied = tracker.open.findLast((round) => round.position <= position)
  const closedMillis = applied?.beganMillis ?? (isSameLife ? tracker.closedMillis : never)
  return {
    closedMillis,
    position,
    run,
    lastChange,
    life: isSameLife ? tracker.life : tracker.life + 1,
    dataVersion: isUnchanged ? tracker.dataVersion : tracker.dataVersion + 1,
    // Uses the previous closed time. An engine may read `lastChange` before `position`, and so miss a write that the new closed time covers.
    unchangedMillis: isUnchanged ? tracker.closedMillis : never,
    open: tracker.open.filter((round) => round.beganMillis > closedMillis)
  }
}

/** Whether another observation could close a round, or renew copies. */
export const awaitsObservation = ({ closedMillis, open, unchangedMillis }: Tracker): boolean =>
  open.length > 0 || (unchangedMillis > never && unchangedMillis < closedMillis)

/** The closed timestamp of a copy. It follows the replica's for as long as nothing is written. */
export const closedMillisOf = (stamp: Stamp, tracker: Tracker): number =>
  stamp.dataVersion === tracker.dataVersion ? Math.max(stamp.closedMillis, tracker.unchangedMillis) : stamp.closedMillis
