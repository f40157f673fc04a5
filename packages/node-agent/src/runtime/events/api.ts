/** Routes that tell what happened. */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"

import { countUpTo, describe } from "../../api/parameters.ts"
import { TooManyReaders } from "../../api/problems.ts"
import { EventsReport } from "../../api/responses.ts"
import { AgentEvent, EventGap } from "./AgentEvent.ts"

/** An event, or a gap where some are lost. */
export const StreamedEvent = Schema.Union([AgentEvent, EventGap])
/** An event, or a gap where some are lost. */
export type StreamedEvent = typeof StreamedEvent.Type

/** Which of the events that are kept: at most so many, 1 to 10000, and none older than so many ms. */
const eventSelection = {
  limit: countUpTo(10_000),
  maxAgeMs: Schema.optionalKey(
    Schema.NumberFromString.check(Schema.isFinite(), Schema.isGreaterThanOrEqualTo(0))
  )
}

/** What happened at this node. */
export const EventsGroup = HttpApiGroup.make("events")
  .add(
    HttpApiEndpoint.get("followEvents", "/v1/events", {
      query: eventSelection,
      success: HttpApiSchema.StreamSse({ data: StreamedEvent }),
      error: TooManyReaders
    }).annotateMerge(
      describe(
        "Server-sent events from now on, with ?limit= or ?maxAgeMs= also those before, after Last-Event-ID those that came since; `gap` where some are not kept any more."
      )
    ),
    HttpApiEndpoint.get("recentEvents", "/v1/events/recent", {
      query: eventSelection,
      success: EventsReport
    }).annotateMerge(describe("The latest events, newest last; 100 unless ?limit= says otherwise."))
  )
  .annotateMerge(OpenApi.annotations({ description: "What happened at this node." }))
