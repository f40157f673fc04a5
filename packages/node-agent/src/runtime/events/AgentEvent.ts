/** What happened at a node, as the API and `coterie events` show it. */
import { MemberState } from "@coterie/membership"
import { Effect, Schema } from "effect"

import { featureFailure } from "../../core/featureFailure.ts"

/** The fields of every event. */
export const eventHead = {
  /** Rises by one from event to event; a node that was restarted goes on with higher numbers. */
  id: Schema.Int,
  /** Wall time of the node, RFC 3339 UTC. */
  at: Schema.String
}

/** One event; its tag is also the name of the server-sent event. */
export const AgentEvent = Schema.TaggedUnion({
  /**
   * A member is seen in another state, or is another process or says something else of itself; `from` is absent for one
   * that is new.
   */
  member: {
    ...eventHead,
    change: Schema.Literals(["joined", "updated", "restarted", "suspected", "recovered", "failed", "left"]),
    member: Schema.String,
    from: Schema.optional(MemberState),
    to: MemberState,
    reason: Schema.String
  },
  /**
   * Something about this node itself, its network or what an operator had it do, by a word for scripts and a clause for
   * people.
   */
  notice: {
    ...eventHead,
    notice: Schema.String,
    reason: Schema.String,
    /** The other node that the event concerns, if it gave its name. The name of a refused node is not verified. */
    member: Schema.optional(Schema.String),
    /** Where that node is. */
    address: Schema.optional(Schema.String)
  },
  /** The agents have another leader, or none. */
  leader: { ...eventHead, leader: Schema.optional(Schema.String), term: Schema.Finite }
})
export type AgentEvent = typeof AgentEvent.Type

/** Marks missing events in a stream: those between `after`, the reader's last event, and `next` are no longer retained. */
export const EventGap = Schema.TaggedStruct("gap", { after: Schema.Int, next: Schema.Int })
export type EventGap = typeof EventGap.Type

/** An event of the runtime or of a feature. */
export interface AnyEvent extends Schema.Struct.Type<typeof eventHead> {
  readonly _tag: string
}

/** An event before it has a number and a time. */
export type Happening<Event = AgentEvent> = Event extends unknown ? Omit<Event, "id" | "at"> : never

/** A feature's own kind of event. */
export interface EventKind<Event extends AnyEvent = AnyEvent> {
  readonly schema: Schema.Codec<Event, unknown>
  /** The cells of its line in `coterie events`, after the time and the tag. */
  describe(event: Event): ReadonlyArray<string>
}

/** Loads the kinds of event of all features. */
export const eventKindsOf = (
  features: ReadonlyArray<{ readonly name: string; readonly events?: () => Promise<ReadonlyArray<EventKind>> }>
): Effect.Effect<ReadonlyArray<EventKind>> =>
  Effect.forEach(features, ({ events, name }) =>
    Effect.promise(async () => (await events?.()) ?? []).pipe(
      Effect.catchDefect((thrown) => Effect.die(featureFailure(name, "failed to load its events", thrown)))
    )
  ).pipe(Effect.map((kinds) => kinds.flat()))

/** The schema of the runtime's events and of these kinds. */
export const eventSchema = (kinds: ReadonlyArray<EventKind>): Schema.Codec<AnyEvent, unknown> =>
  Schema.Union([...Object.values(AgentEvent.cases), ...kinds.map(({ schema }) => schema)])
