/** `coterie events`: what happened at a node. */
import { Console, Duration, Effect, Option, Schema, Stream } from "effect"

import { ask } from "../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../cli/exit.ts"
import { Json } from "../../cli/options.ts"
import { jsonLine } from "../../cli/print/output.ts"
import type { Feature } from "../../Feature.ts"
import { type AnyEvent, EventGap, eventKindsOf, eventSchema } from "./AgentEvent.ts"
import { eventsApi } from "./api.ts"
import { describeEvent } from "./describeEvent.ts"

export interface EventsWanted {
  readonly follow: boolean
  readonly since: Option.Option<Duration.Duration>
}

/** As many as a node keeps. */
const limitSince = 10_000
const limitDefault = 100

/** Prints a line for each event, oldest first; with `follow` it goes on until it is interrupted or the agent stops. */
export const showEvents = Effect.fnUntraced(function* (
  features: ReadonlyArray<Feature>,
  { follow, since }: EventsWanted
) {
  const kinds = yield* eventKindsOf(features)
  const schema = eventSchema(kinds)
  const json = yield* Json
  const query = Option.match(since, {
    onNone: () => ({ limit: limitDefault }),
    onSome: (age) => ({ limit: limitSince, maxAgeMs: Duration.toMillis(age) })
  })
  const print = (event: AnyEvent | EventGap) =>
    Effect.flatMap(
      json
        ? jsonLine("event/v1", Schema.Union([schema, EventGap]), event)
        : Effect.succeed(describeEvent(kinds, event)),
      (line) => Console.log(line)
    )
  if (!follow) {
    const { events } = yield* ask(eventsApi(schema), (agent) => agent.events.recentEvents({ query }))
    return yield* Effect.forEach(events, print, { discard: true })
  }
  const events = yield* ask(eventsApi(schema), (agent) => agent.events.followEvents({ query }))
  yield* Stream.runForEach(events, print).pipe(
    Effect.mapError(
      () =>
        new CliFailure({
          code: exitCode.unreachable,
          detail: "the agent ended the stream; is it stopping? Run the command again"
        })
    )
  )
})
