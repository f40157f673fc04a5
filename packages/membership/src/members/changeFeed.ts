/**
 * Fan-out of events to subscribers of any speed. Publishing never waits: a slow subscriber loses its oldest events,
 * which is counted and logged.
 */
import { type Cause, Effect, Metric, Queue, type Scope, Stream } from "effect"

/** Events kept for a subscriber that does not read: 256. */
export const feedCapacity = 256

/** A fan-out of events. */
export interface ChangeFeed<A> {
  /** Hands the event to every subscriber, in the order of publishing. */
  publishUnsafe(event: A): void
  /** Events from the moment the stream runs. It ends when the feed's scope closes. */
  readonly stream: Stream.Stream<A>
}

interface Subscriber<A> {
  readonly queue: Queue.Queue<A, Cause.Done>
  dropped: number
}

const droppedTotal = Metric.counter("membership_events_dropped_total", {
  description: "Events lost by subscribers that read too slowly",
  incremental: true
})

/** A feed whose name labels its counter and logs. */
export const makeChangeFeed = <A>(name: string): Effect.Effect<ChangeFeed<A>, never, Scope.Scope> =>
  Effect.gen(function* () {
    const context = yield* Effect.context()
    const subscribers = new Set<Subscriber<A>>()
    let isClosed = false
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        isClosed = true
        for (const { queue } of subscribers) Queue.endUnsafe(queue)
      })
    )
    const dropped = Metric.withAttributes(droppedTotal, { feed: name })
    const unsubscribe = (subscriber: Subscriber<A>) =>
      Effect.suspend(() => {
        subscribers.delete(subscriber)
        return subscriber.dropped === 0
          ? Effect.void
          : Effect.logWarning("a slow subscriber lost events", { feed: name, dropped: subscriber.dropped })
      })
    return {
      publishUnsafe: (event: A) => {
        for (const subscriber of subscribers) {
          if (Queue.isFullUnsafe(subscriber.queue)) {
            subscriber.dropped++
            dropped.updateUnsafe(1, context)
          }
          Queue.offerUnsafe(subscriber.queue, event)
        }
      },
      stream: Stream.callback<A>(
        (queue) =>
          Effect.acquireRelease(
            Effect.sync(() => {
              const subscriber: Subscriber<A> = { queue, dropped: 0 }
              subscribers.add(subscriber)
              if (isClosed) Queue.endUnsafe(queue)
              return subscriber
            }),
            unsubscribe
          ),
        { bufferSize: feedCapacity, strategy: "sliding" }
      )
    }
  })
