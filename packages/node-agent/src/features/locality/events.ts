/** The event of a transfer that locality decided on. */
import { PlacementDecision } from "@coterie/locality"
import { Schema } from "effect"

import { eventHead, type EventKind } from "../../runtime/events/AgentEvent.ts"
import { describeAction } from "../groups/cli/describeAction.ts"

/** This agent asked the engine to move a group's leadership. */
export const LocalityEvent = Schema.TaggedStruct("locality", { ...eventHead, decision: PlacementDecision })

export const localityEvents: EventKind<typeof LocalityEvent.Type> = {
  schema: LocalityEvent,
  describe: ({ decision }) => [decision.group, describeAction(decision.action)]
}
