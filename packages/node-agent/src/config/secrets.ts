/**
 * Finds the secrets of a configuration, and writes it without them. A secret is any `Redacted` value, whichever schema
 * has produced it: Effect's own schemas encode a secret as its plain value, or refuse to encode it.
 */
import { Predicate, Record, Redacted, Schema } from "effect"

import { codecsAt, shapeAt } from "./sources/schemaKeys.ts"
import type { Path } from "./sources/SourceTree.ts"

/** Whether the value is a secret, or has one at any depth. */
export const holdsSecret = (value: unknown): boolean => {
  const found = new Set([value])
  for (const inner of found) {
    if (Redacted.isRedacted(inner)) return true
    if (typeof inner !== "object" || inner === null) continue
    for (const part of inner instanceof Map || inner instanceof Set ? inner.values() : Object.values(inner))
      found.add(part)
  }
  return false
}

export const isSection = (value: unknown): value is Readonly<Record<string, unknown>> =>
  Predicate.isObject(value) && Object.getPrototypeOf(value) === Object.prototype

const hasParts = (value: unknown): value is ReadonlyArray<unknown> | Readonly<Record<string, unknown>> =>
  Array.isArray(value) || isSection(value)

/**
 * Whether all that is written at the path counts as one secret. That includes a value whose parts are not written
 * separately, such as a URL that decodes to a host and a password.
 */
export const isSecret = (schema: Schema.Top, path: Path, value: unknown): boolean => {
  if (!hasParts(value)) return holdsSecret(value)
  return Object.entries(value).some(([key, part]) => holdsSecret(part) && shapeAt(schema, [...path, key]) === undefined)
}

/** The value at the path as it would be written in YAML, with `***` for each secret. */
export const withoutSecrets = (schema: Schema.Top, value: unknown, path: Path = []): unknown => {
  if (!holdsSecret(value)) return encode(schema, path, value)
  if (isSecret(schema, path, value) || !hasParts(value)) return "***"
  const write = (part: unknown, key: number | string) => withoutSecrets(schema, part, [...path, key])
  return isSection(value) ? Record.filter(Record.map(value, write), Predicate.isNotUndefined) : value.map(write)
}

/** Undefined for a key that is left out when written. Unchecked, because the rules hold only for what was written. */
const encode = (schema: Schema.Top, path: Path, value: unknown): unknown => {
  const keys = codecsAt(schema, path).map((codec) => Schema.Struct({ value: codec }))
  return keys.length === 0 ? undefined : Schema.encodeSync(Schema.Union(keys), { disableChecks: true })({ value }).value
}
