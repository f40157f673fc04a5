/** The shapes and sentences of an agent with all built-in features. */
import { resolve } from "@coterie/election/rules"
import { Context, Effect, Schema } from "effect"

import { BuiltInEvent, BuiltInStatus } from "../src/AgentApi.ts"
import { sentencesOf } from "../src/core/sentencesOf.ts"
import { localityEvents } from "../src/features/locality/events.ts"
import { type AnyEvent, EventGap } from "../src/runtime/events/AgentEvent.ts"
import { describeEvent } from "../src/runtime/events/describeEvent.ts"
import { Status } from "../src/runtime/status/Status.ts"

/** `/v1/status` */
export const StatusReport = BuiltInStatus
export type StatusReport = typeof StatusReport.Type

/** An element of `/v1/events`. */
export const StreamedEvent = Schema.Union([BuiltInEvent, EventGap])
export type StreamedEvent = typeof StreamedEvent.Type

/** `/v1/events/recent` */
export const EventsReport = Schema.Struct({
  schema: Schema.Literal("events/v1"),
  node: Schema.String,
  events: Schema.Array(BuiltInEvent)
})
export type EventsReport = typeof EventsReport.Type

/** The line of an event in `coterie events`. */
export const eventLine = (event: AnyEvent | EventGap) => describeEvent([localityEvents], event)

/** The problems that the agent's status names. */
export const findProblems = Effect.fnUntraced(function* (agent: Context.Context<Status>) {
  const findings = yield* Effect.forEach(yield* Context.get(agent, Status).sources, ({ read }) => read)
  return sentencesOf(resolve(findings.flatMap((found) => found.findings)).findings).problems
})
