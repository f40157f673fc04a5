/**
 * Tracks the closed timestamp of one replica: the latest time before which it has every acknowledged write. All times are on the monotonic
 * clock of the process that tracks.
 *
 * A round notes the time and only then asks for a position that a majority confirms. The time is closed once the replica is seen to have applied
 * that position. A leader is no exception: it may have been deposed without knowing it.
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

/** Nothing is known yet. */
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

/** Adds a round that a majority has confirmed. Older rounds stay: a replica that always lags a little would never reach the newest. */
export const confirm = (tracker: Tracker, round: Round): Tracker => {
  if (round.beganMillis <= tracker.closedMillis) return tracker
  const open = [...tracker.open, round].toSorted((a, b) => a.beganMillis - b.beganMillis)
  // The newest stays too: after a restore from a backup, the replica never reaches the older ones.
  return { ...tracker, open: open.length > openMax ? open.toSpliced(-2, 1) : open }
}

/** Takes in what the replica says, and closes the rounds that it has applied. Observations must not overlap. */
export const observe = (tracker: Tracker, observation: Observation): Tracker => {
  const { lastChange, run } = observation
  // No number, no closing: a starting replica reports no position.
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
    // Not the time that closes just now: an engine may read `lastChange` before `position`, with a write between the two.
    unchangedMillis: isUnchanged ? tracker.closedMillis : never,
    open: tracker.open.filter((round) => round.beganMillis > closedMillis)
  }
}

/** Whether another observation could close a round, or renew copies. */
export const awaitsObservation = ({ closedMillis, open, unchangedMillis }: Tracker): boolean =>
  open.length > 0 || (unchangedMillis > never && unchangedMillis < closedMillis)

/** The closed timestamp of a copy. It follows the replica's for as long as nothing is written. */
export const closedMillisOf = (stamp: Stamp, tracker: Tracker): number =>
  stamp.dataVersion === tracker.dataVersion
    ? Math.max(stamp.closedMillis, tracker.unchangedMillis)
    : stamp.closedMillis
