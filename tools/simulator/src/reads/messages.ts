/** What the reader, its replica and the majority send to each other. */
import type { Observation } from "@coterie/locality/-/src/reads/core/closedTime.ts"

/** A message. Answers carry the id of their question. */
export type Message =
  | { readonly _tag: "Confirm"; readonly id: number }
  | { readonly _tag: "Confirmed"; readonly id: number; readonly position: number }
  /** The log is committed up to here. */
  | { readonly _tag: "Append"; readonly position: number }
  | { readonly _tag: "Observe"; readonly id: number }
  | { readonly _tag: "Observed"; readonly id: number; readonly observation: Observation }
  /** Asks only which process answers. A long write does not block it. */
  | { readonly _tag: "Identify"; readonly id: number }
  | { readonly _tag: "Identified"; readonly id: number; readonly run: string }
  /** The replica applies one write for this long. */
  | { readonly _tag: "LongWrite"; readonly millis: number }
  | { readonly _tag: "Read"; readonly id: number }
  /** A read's value is the position that it saw. */
  | { readonly _tag: "Answer"; readonly id: number; readonly position: number }

/** Sends between the reader and the replica, which share a machine. */
export type SendLocally = (to: "reader" | "replica", message: Message) => void
