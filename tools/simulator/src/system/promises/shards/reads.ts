/** The reads of a history, each beside the writes that the database had committed before it. */
import { type EventOf, eventsOf, type HistoryEvent, type Level } from "./History.ts"

/** A read that got an answer. */
export interface AnsweredRead {
  readonly asked: EventOf<"Asked">
  readonly read: EventOf<"Read">
  /** The highest position of the shard that was committed at least so many seconds before the read began; 0 without one. */
  readonly committedBefore: (seconds: number) => number
}

/**
 * Joins the events of each answered read. A commit is recorded after it happened and a read before it begins, so a
 * process that stands still in between only makes the checker more lenient.
 */
export const answeredReadsOf = (events: ReadonlyArray<HistoryEvent>): ReadonlyArray<AnsweredRead> => {
  const commits = Map.groupBy(eventsOf(events, "Committed"), ({ shard }) => shard)
  const reads = new Map(eventsOf(events, "Read").map((event) => [event.id, event]))
  return eventsOf(events, "Asked").flatMap((asked) => {
    const read = reads.get(asked.id)
    const committedBefore = (seconds: number): number =>
      (commits.get(asked.shard) ?? []).reduce(
        (highest, { at, position }) => (at < asked.at - 1000 * seconds ? Math.max(highest, position) : highest),
        0
      )
    return read === undefined ? [] : { asked, read, committedBefore }
  })
}

/** The age in seconds that a level allows. The checker does not use the product's parser, whose faults it is to find. */
export const boundOf = (level: Level): number => {
  if (level === "strong") return 0
  return level === "eventual" ? Infinity : Number(level.split(":")[1])
}
