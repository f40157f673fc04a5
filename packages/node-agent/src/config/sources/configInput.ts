/** A configuration as code gives it, and how it would be written in YAML. */
import { readTime, type TimeInput } from "@coterie/membership/internal/options"
import { type Duration, Option, Redacted, type Schema } from "effect"

import { formatDuration } from "../configValues.ts"
import { isDurationAt } from "./schemaKeys.ts"
import type { Path } from "./SourceTree.ts"

/** What is written, with any `TimeInput` where the value is a time. */
type WithTimes<Written, Value> = Value extends Duration.Duration
  ? Written | TimeInput
  : Written extends ReadonlyArray<infer Item>
    ? ReadonlyArray<WithTimes<Item, Value extends ReadonlyArray<infer Each> ? Each : never>>
    : Written extends object
      ? {
          readonly [Key in keyof Written]: WithTimes<Written[Key], Key extends keyof Value ? Value[Key] : never>
        }
      : Written

export type ConfigInput<S extends Schema.Top> = WithTimes<S["Encoded"], S["Type"]>

/** The same configuration with its times as text, and its secrets unwrapped. */
export const asWritten = (schema: Schema.Top, input: object): Readonly<Record<string, unknown>> =>
  Object.fromEntries(Object.entries(input).map(([key, value]) => [key, write(schema, value, [key])]))

const write = (schema: Schema.Top, value: unknown, path: Path): unknown => {
  if (Redacted.isRedacted(value)) return write(schema, Redacted.value(value), path)
  if (isDurationAt(schema, path)) return Option.match(readTime(value), { onNone: () => value, onSome: formatDuration })
  if (Array.isArray(value)) return value.map((item: unknown, index) => write(schema, item, [...path, index]))
  if (typeof value !== "object" || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, write(schema, inner, [...path, key])]))
}
