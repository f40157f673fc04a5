/**
 * The newest events of this node. Readers hold a number, not a queue: one that is slow finds a gap, and costs no
 * memory.
 */
import { assertKnown } from "@coterie/membership/internal/options"
import { Clock, Context, DateTime, Deferred, Effect, Metric, Option, Stream } from "effect"

import type { AnyEvent, EventGap, Happening } from "./AgentEvent.ts"
import { append, eventsAfter, makeEventRing, oldestId } from "./core/eventRing.ts"

/** Selects from the stored events. */
export interface EventSelection {
  /** Maximum number of events; the newest are kept. */
  readonly limit: number
  /** None that is older. */
  readonly maxAgeMillis?: number | undefined
}

export interface Events<Event> {
  /** Gives the event its number and time, and publishes it to followers. */
  readonly record: (happening: Happening | Happening<Event>) => Effect.Effect<void>
  /** Events that happened, oldest first. */
  readonly recent: (selection: EventSelection) => Effect.Effect<ReadonlyArray<Event>>
  /** The number after which a stream brings these events and all later ones. */
  readonly cursor: (selection: EventSelection) => Effect.Effect<number>
  /** Every event after that number, without end, and a gap where some are lost. */
  readonly follow: (afterId: number) => Stream.Stream<Event | EventGap>
}

/** Records this node's events, which `coterie events` lists. */
export class EventLog extends Context.Service<EventLog, Events<AnyEvent>>()(
  "@coterie/node-agent/runtime/events/EventLog"
) {}

/** Events that are kept. */
const capacity = 10_000
/** Events that a reader is given at once. */
const batchMax = 256

const gaps = Metric.counter("event_gaps_total", {
  description: "Times that a reader missed events because they were no longer retained",
  incremental: true
})

/** A log without events; the first number is the wall time in ms, so that numbers rise over restarts. */
export const makeEventLog = Effect.gen(function* () {
  const ring = makeEventRing<AnyEvent>(yield* Clock.currentTimeMillis, capacity)
  let news = Deferred.makeUnsafe<void>()

  const record = Effect.fnUntraced(function* (happening: Happening<AnyEvent>) {
    append(ring, { ...happening, id: ring.nextId, at: DateTime.formatIso(yield* DateTime.now) })
    const told = news
    news = Deferred.makeUnsafe()
    yield* Deferred.succeed(told, undefined)
  })

  const recent = (selection: EventSelection) =>
    Effect.map(Clock.currentTimeMillis, (nowMillis) => {
      assertKnown("EventLog", ["limit", "maxAgeMillis"], selection)
      const { limit, maxAgeMillis = Infinity } = selection
      // Times in ISO 8601 compare as text.
      const since = DateTime.formatIso(DateTime.makeUnsafe(Math.max(0, nowMillis - maxAgeMillis)))
      const { events } = eventsAfter(ring, Math.max(oldestId(ring), ring.nextId - limit) - 1, limit)
      return events.filter(({ at }) => at >= since)
    })

  const next = Effect.fnUntraced(function* (afterId: number) {
    if (afterId === ring.nextId - 1) yield* Deferred.await(news)
    const { events, lastId, missed } = eventsAfter(ring, afterId, batchMax)
    if (missed) yield* Metric.update(gaps, 1)
    const gap = { _tag: "gap", after: afterId, next: oldestId(ring) } as const
    return [missed ? [gap, ...events] : events, Option.some(lastId)] as const
  })

  return {
    record,
    recent,
    cursor: (selection) => Effect.map(recent(selection), ([first]) => (first?.id ?? ring.nextId) - 1),
    follow: (afterId) => Stream.paginate<number, AnyEvent | EventGap>(afterId, next)
  } satisfies EventLog["Service"]
})
