/** The label and the span of a call as JSON. Frames and messages both carry them after their older parts. */
import type { Schema } from "effect"

import { type Label, labelLengthMax } from "../core/label.ts"
import type { Attempt } from "./Attempt.ts"

type CallContext = Pick<Attempt, "label" | "span">

const none: ReadonlyArray<Schema.Json> = []

/**
 * The label or null, and then the trace id, the span id and whether it is sampled. What is missing at the end is left
 * out.
 */
export const writeContext = ({ label, span }: CallContext): ReadonlyArray<Schema.Json> => {
  if (span !== undefined) return [label ?? null, span.traceId, span.spanId, span.sampled]
  return label === undefined ? none : [label]
}

/** Reads from this index on. A call can do without either part, so one that is malformed is ignored. */
export const readContext = (elements: ReadonlyArray<unknown>, start: number): CallContext => {
  const label = elements[start]
  const traceId = elements[start + 1]
  const spanId = elements[start + 2]
  const isSpan = typeof traceId === "string" && typeof spanId === "string"
  return {
    label: isLabel(label) ? label : undefined,
    span: isSpan ? { traceId, spanId, sampled: elements[start + 3] === true } : undefined
  }
}

const isLabel = (value: unknown): value is Label =>
  Array.isArray(value) && value.length <= labelLengthMax && value.every((element) => typeof element === "number")
