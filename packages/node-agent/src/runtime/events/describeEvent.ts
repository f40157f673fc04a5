/** What happened, as a line for people. */
import { Schema } from "effect"

import { printable } from "../../cli/print/table.ts"
import { AgentEvent, type AnyEvent, type EventGap, type EventKind } from "./AgentEvent.ts"

/** One event: its time, kind, subject, and what happened and why. */
export const describeEvent = (kinds: ReadonlyArray<EventKind>, event: AnyEvent | EventGap): string => {
  if (!("id" in event)) return "gap  some events are no longer retained"
  return printable([event.at, event._tag.padEnd(8), ...eventCells(kinds, event)].join("  "))
}

/** The subject of an event, and what happened and why. */
export const eventCells = (kinds: ReadonlyArray<EventKind>, event: AnyEvent): ReadonlyArray<string> =>
  isAgentEvent(event)
    ? describeHappening(event)
    : (kinds.find(({ schema }) => Schema.is(schema)(event))?.describe(event) ?? [])

const isAgentEvent = Schema.is(AgentEvent)

const describeHappening = (event: AgentEvent): ReadonlyArray<string> => {
  switch (event._tag) {
    case "member": {
      const { change, from, member, reason, to } = event
      return [member, `${from === undefined || from === to ? change : `${from} -> ${to}`}: ${reason}`]
    }
    case "notice":
      return [event.reason]
    case "leader":
      return event.leader === undefined
        ? ["none", `no leader since term ${event.term} ended`]
        : [event.leader, `leads in term ${event.term}`]
  }
}
