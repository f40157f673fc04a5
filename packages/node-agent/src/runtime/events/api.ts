/** Routes for events. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { countUpTo, describe } from "../../api/parameters.ts"
import { type AnyEvent, EventGap } from "./AgentEvent.ts"

/** Selects events: at most `limit` (1 to 10,000), none older than `maxAgeMs`. */
const eventSelection = {
  limit: countUpTo(10_000),
  maxAgeMs: Schema.optionalKey(Schema.NumberFromString.check(Schema.isFinite(), Schema.isGreaterThanOrEqualTo(0)))
}

export const eventsApi = <Event extends Schema.Codec<AnyEvent, unknown>>(event: Event) =>
  HttpApiGroup.make("events")
    .add(
      HttpApiEndpoint.get("followEvents", "/v1/events", {
        query: eventSelection,
        success: HttpApiSchema.StreamSse({ data: Schema.Union([event, EventGap]) }),
        error: TooManyReaders
      }).annotateMerge(
        describe(
          "Streams new events as server-sent events. ?limit= or ?maxAgeMs= adds earlier events, and Last-Event-ID resumes a stream. `gap` marks events that are no longer retained."
        )
      ),
      HttpApiEndpoint.get("recentEvents", "/v1/events/recent", {
        query: eventSelection,
        success: Schema.Struct({
          schema: Schema.Literal("events/v1"),
          node: Schema.String,
          events: Schema.Array(event)
        })
      }).annotateMerge(describe("The latest events, newest last; 100 unless ?limit= says otherwise."))
    )
    .annotateMerge(OpenApi.annotations({ description: "What happened at this node." }))

/** This node already has its maximum number of followers of events. */
export class TooManyReaders extends HttpApiError.Problem<TooManyReaders>()("TooManyReaders", {
  type: "urn:coterie:too-many-readers",
  status: 503,
  title: "Too many readers"
}) {}
