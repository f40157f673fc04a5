/** What a trial of shards records. The checker reads nothing else. */

/**
 * What a call asks its handler to do. A `lateWrite` waits first, so that faults catch it between the call and the
 * write.
 */
export type CallKind = "read" | "write" | "lateWrite" | "throw" | "hang" | "unsendable"

/** The four outcomes of a call. */
export type Outcome = "answered" | "failed" | "notRun" | "unknown"

/** The level of a read. */
export type Level = "strong" | "eventual" | `bounded_staleness:${number}`

/** A method of `runShards` other than a call. */
export type Method = "ready" | "drain" | "stop"

/**
 * What a process records. A promise's `limitMillis` is the time within which it must settle; without one it must settle
 * before the exit.
 */
export type ProcessReport =
  | {
      readonly _tag: "Called"
      readonly id: string
      readonly kind: CallKind
      readonly limitMillis: number
    }
  | {
      readonly _tag: "Returned"
      readonly id: string
      readonly outcome: Outcome
      /** Why the call failed, for the reader of a violation. */
      readonly detail?: string
      /** Whether the answer or the error is exactly what the handler gave for this call. */
      readonly isIntact?: boolean
      /** For a write to a shard with state: what the handler's `catchUp()` gave. */
      readonly position?: number | undefined
    }
  | { readonly _tag: "Invoked"; readonly id: string; readonly method: Method; readonly limitMillis?: number }
  | { readonly _tag: "Settled"; readonly id: string }
  /** `position` is that of the state, if the shard has one. */
  | ({ readonly _tag: "Started"; readonly position?: number | undefined } & Ownership)
  | ({ readonly _tag: "Handled"; readonly id: string } & Ownership)
  | { readonly _tag: "Ended"; readonly shard: number; readonly token: number }
  /** The work of a broken release has failed. */
  | { readonly _tag: "Threw"; readonly shard: number; readonly token: number }
  /** The database refused a write for its token. */
  | { readonly _tag: "Refused"; readonly id: string }
  | { readonly _tag: "Coordinating"; readonly isCoordinator: boolean }
  /** The process is ending by itself: nothing is left that could settle a promise. */
  | { readonly _tag: "Exiting" }
  | StateReport
  | ChannelReport

/** What a process records of streams and forwarded WebSockets: first as their client, then as their owner. */
export type ChannelReport =
  | { readonly _tag: "Opening"; readonly id: string; readonly kind: "resuming" | "plain" | "socket" }
  | { readonly _tag: "Item"; readonly id: string; readonly number: number }
  | { readonly _tag: "Reopened"; readonly id: string }
  /** `code` is that of a stream's failure. */
  | { readonly _tag: "Closed"; readonly id: string; readonly code: string | undefined }
  | { readonly _tag: "Serving"; readonly id: string; readonly shard: number; readonly token: number }
  | ({ readonly _tag: "Echoed"; readonly id: string } & Ownership)
  | { readonly _tag: "Served"; readonly id: string; readonly token: number }

/** What a process records only for shards with state. */
export type StateReport =
  /** The database acknowledged a call's write to the owner. */
  | {
      readonly _tag: "Committed"
      readonly id: string
      readonly shard: number
      readonly token: number
      readonly position: number
    }
  /** A read begins. */
  | {
      readonly _tag: "Asked"
      readonly id: string
      readonly shard: number
      readonly level: Level
      readonly after?: number | undefined
      readonly limitMillis: number
    }
  | {
      readonly _tag: "Read"
      readonly id: string
      /** The position that the answer itself shows. `position` and `age` are what Coterie says about it. */
      readonly seen: number
      readonly position: number
      readonly age: number
      readonly servedBy: string
      readonly isRemote: boolean
      /** Whether the answer is for this read, from an open copy of its shard. */
      readonly isIntact: boolean
    }
  | { readonly _tag: "ReadFailed"; readonly id: string; readonly code: string; readonly detail: string }

/** A shard as its work sees it. */
export interface Ownership {
  readonly shard: number
  readonly token: number
  /**
   * Whether `check()` passed. It is called after the event's time is read, so the process owned the shard at that time
   * or later.
   */
  readonly isOwner: boolean
}

/** A report with its origin. */
export type ProcessEvent = ProcessReport & {
  /** One run of one host: `b2` is the second process named `b`. */
  readonly process: string
  /** Milliseconds on the machine's monotonic clock, which all processes share. */
  readonly at: number
  /**
   * Milliseconds for which the process's timers have been firing. Time spent stopped, blocked or starved does not
   * count.
   */
  readonly awakeMillis: number
}

/** What the trial itself records. */
export type TrialReport =
  | { readonly _tag: "Fault"; readonly description: string }
  /** No fault is active: these processes must get every shard running. */
  | { readonly _tag: "Calm"; readonly processes: ReadonlyArray<string> }
  /** A burst of calls is sent while all is well; their ids begin with `prefix`. */
  | { readonly _tag: "CalmBurst"; readonly prefix: string }
  /** A process ended without being told to, or did not end when it was told to. */
  | { readonly _tag: "BadExit"; readonly process: string; readonly detail: string }

/** Anything that happened. */
export type HistoryEvent = ProcessEvent | (TrialReport & { readonly at: number })

/** The events of one kind. */
export type EventOf<Tag extends HistoryEvent["_tag"]> = Extract<HistoryEvent, { readonly _tag: Tag }>

/** One run of the trial. */
export interface History {
  readonly shards: number
  /** Whether the shards have state, so that the run must have reads to judge. */
  readonly hasState: boolean
  /** In the order of `at`. */
  readonly events: ReadonlyArray<HistoryEvent>
  /** The calls whose writes the database holds at the end. */
  readonly stored: ReadonlySet<string>
}

/** Selects the events of one kind. */
export const eventsOf = <Tag extends HistoryEvent["_tag"]>(
  events: ReadonlyArray<HistoryEvent>,
  tag: Tag
): ReadonlyArray<EventOf<Tag>> => events.filter((event): event is EventOf<Tag> => event._tag === tag)

/** A call with everything that became of it. */
export interface Call {
  readonly called: EventOf<"Called">
  readonly handled: ReadonlyArray<EventOf<"Handled">>
  readonly returned: EventOf<"Returned"> | undefined
}

/** An event that breaks a promise. */
export interface Finding {
  /** The time of the event. */
  readonly at: number
  readonly detail: string
}

/** Finds where a history breaks one promise. */
export type Rule = (history: History, calls: ReadonlyArray<Call>) => ReadonlyArray<Finding>

/** Joins the events of each call. */
export const callsOf = (events: ReadonlyArray<HistoryEvent>): ReadonlyArray<Call> => {
  const handled = Map.groupBy(eventsOf(events, "Handled"), ({ id }) => id)
  const returned = new Map(eventsOf(events, "Returned").map((event) => [event.id, event]))
  return eventsOf(events, "Called").map((called) => ({
    called,
    handled: handled.get(called.id) ?? [],
    returned: returned.get(called.id)
  }))
}

/** Whether the caller was told that its write is stored. */
export const isAcknowledgedWrite = ({ called, returned }: Call): boolean =>
  (called.kind === "write" || called.kind === "lateWrite") && returned?.outcome === "answered"
