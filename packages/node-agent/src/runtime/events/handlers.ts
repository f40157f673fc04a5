/** What happened at this node. */
import { Effect, Schema, Stream } from "effect"
import { HttpServerRequest } from "effect/http"

import { eventStream } from "../../api/eventStream.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { serve } from "../../api/Routes.ts"
import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { Health } from "../../Health.ts"
import { type AnyEvent, EventGap, type EventKind, eventSchema } from "./AgentEvent.ts"
import { eventsApi, TooManyReaders } from "./api.ts"
import { EventLog } from "./EventLog.ts"

const limitDefault = 100

/** Readers that may follow at once. */
const readersMax = 64

/** Serves the events, which may be of these further kinds. */
export const serveEvents = Effect.fnUntraced(function* (kinds: ReadonlyArray<EventKind>) {
  const config = yield* CurrentConfig
  const events = yield* EventLog
  const schema = eventSchema(kinds)
  const encode = Schema.encodeEffect(Schema.fromJsonString(Schema.Union([schema, EventGap])))
  const { stopping } = yield* Health
  let readers = 0
  const reading = Effect.acquireRelease(
    Effect.sync(() => (readers += 1)),
    () => Effect.sync(() => (readers -= 1))
  )
  yield* serve(eventsApi(schema), {
    recentEvents: Effect.fnUntraced(function* ({ query: { limit = limitDefault, maxAgeMs } }) {
      const recent = yield* events.recent({ limit, maxAgeMillis: maxAgeMs })
      const report = { schema: "events/v1", node: config.node.id, events: recent } as const
      return jsonAnswer(report)
    }),
    followEvents: Effect.fnUntraced(function* ({ query: { limit = 0, maxAgeMs } }) {
      if (readers >= readersMax)
        return yield* new TooManyReaders({
          detail: `${readersMax} readers are already following the events: close one of them, or read /v1/events/recent`
        })
      const after = (yield* lastEventId) ?? (yield* events.cursor({ limit, maxAgeMillis: maxAgeMs }))
      const told = Stream.scoped(Stream.unwrap(Effect.as(reading, events.follow(after))))
      return eventStream(
        Stream.mapEffect(told, (event) => Effect.map(Effect.orDie(encode(event)), (data) => toText(event, data))),
        stopping
      )
    })
  })
})

/** The number of the last event that a reader had before it lost the connection. */
const lastEventId = Effect.map(HttpServerRequest.HttpServerRequest, ({ headers }) => {
  const text = headers["last-event-id"] ?? ""
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined
})

const toText = (event: AnyEvent | EventGap, data: string): string =>
  `id: ${"id" in event ? event.id : event.next - 1}\nevent: ${event._tag}\ndata: ${data}\n\n`
