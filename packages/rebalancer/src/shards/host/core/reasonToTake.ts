/**
 * Which calls a leaving shard still takes.
 *
 * A leaving shard waits for its handlers, and new calls wait for its next owner. Suppose that user ann joins a room,
 * and the room notifies ann. If ann's shard begins to leave in between, the notification waits for the next owner, who
 * waits for the join, which waits for the notification. But a shard that took every call would never become idle.
 *
 * So while handlers still run, a leaving shard takes a call from a shard, in any process, in four cases:
 *
 * 1. `oldHandler`: a handler from before its leaving is still running. It may depend on a worker, a finalizer or a
 *    starting shard, whose calls have no label.
 * 2. `earlier`: the call's label comes no later than that of a running handler. So the earliest work in the cluster can
 *    always go on, and the shard still becomes idle, because it takes nothing later than what it has.
 * 3. `deadlock`: a handler may have waited too long for a call of this shard. That ends the deadlock in which earlier
 *    work waits in a key's queue behind later work.
 * 4. `deeper`: a call of this shard has waited 250 ms, and the new call is nested deeper than a running handler. With
 *    busy keys, case 3 alone would let in a backlog of new work each time, and that work would deadlock again. But
 *    whoever holds the key that a handler waits for usually calls deeper than that handler, so the shard can empty
 *    level by level. A handler taken this way does not count for case 2, which would let the backlog in. And this case
 *    applies only below the deepest handler that has run for 1 s, because slow handlers on several levels would add
 *    up.
 *
 * Cases 1 and 3 also take calls that no handler needs, and each of those must end before the shard can move. In the
 * first second that costs little, so case 3 applies after 250 ms: a longer stall can flood the queues of busy keys.
 * Later, case 3 takes 2 s, and both cases apply only if the shard is stuck: the same call has been its oldest for 1 s.
 * Otherwise a steady load of slow handlers would keep the shard until `handOver` cuts them.
 *
 * Labels only order calls. Clocks that differ can lengthen a move, up to `handOver`, but never give a shard two owners.
 */
import { comesAfter, type Label } from "../../core/label.ts"

/** What a leaving shard is waiting for. All times are on one monotonic clock. */
export interface LeavingShard {
  /** When it began to leave. */
  readonly closedAtMillis: number
  /** Whether a handler from before that is still running. */
  readonly hasOldHandler: boolean
  /** The latest label of its running handlers, without those that it took as `deeper`. */
  readonly latest: Label | undefined
  /** For each length of a label, since when it has waited for its oldest such handler, or `Infinity`. */
  readonly takenMillis: ReadonlyArray<number>
  /**
   * When its oldest open call began, or `Infinity`. That need not be a handler's call: a handler may wait for a worker,
   * or call as `run` does.
   */
  readonly calledMillis: number
  /** When its oldest call last ended, or `-Infinity`. */
  readonly progressMillis: number
}

export type ReasonToTake = "oldHandler" | "earlier" | "deadlock" | "deeper"

const earlyMillis = 1000
const deadlockMillis = { early: 250, later: 2000 }
const stuckMillis = 1000
const slowMillis = 1000

/** The case in which the shard takes a call with this label, or undefined if the call must wait for the next owner. */
export const reasonToTake = (shard: LeavingShard, label: Label, nowMillis: number): ReasonToTake | undefined => {
  const { calledMillis, closedAtMillis, hasOldHandler, latest, progressMillis, takenMillis } = shard
  if (latest !== undefined && !comesAfter(label, latest)) return "earlier"
  if (isDeeper(shard, label.length, nowMillis)) return "deeper"

  const isEarly = nowMillis < closedAtMillis + earlyMillis
  const isStuck = nowMillis - Math.max(calledMillis, progressMillis) >= stuckMillis
  if (!isEarly && !isStuck) return undefined
  if (hasOldHandler) return "oldHandler"
  const waitedMillis = nowMillis - Math.max(Math.min(...takenMillis), calledMillis)
  return waitedMillis >= deadlockMillis[isEarly ? "early" : "later"] ? "deadlock" : undefined
}

const isDeeper = ({ calledMillis, takenMillis }: LeavingShard, depth: number, nowMillis: number): boolean =>
  nowMillis - calledMillis >= deadlockMillis.early &&
  takenMillis.slice(0, depth).some(Number.isFinite) &&
  takenMillis.slice(depth).every((sinceMillis) => nowMillis - sinceMillis < slowMillis)
