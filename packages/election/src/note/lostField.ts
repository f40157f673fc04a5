/**
 * Finds a field that an update would lose, because this node's schema does not know it.
 *
 * A schema can transform a value in any way, so this judges by its behaviour alone. A field is unknown if decoding
 * drops it, and gives the same value without it. Elements may move, so fields are counted by their names.
 */
import { Effect, Equal, Option, Predicate, Schema } from "effect"

interface Field {
  readonly path: ReadonlyArray<string>
  /** The whole value without this field. */
  readonly without: () => Schema.Json
}

const parseJson = Schema.decodeOption(Schema.fromJsonString(Schema.Json))
const isObject = (json: Schema.Json): json is Schema.JsonObject => Predicate.isObject(json)
const isArray = (json: Schema.Json): json is Schema.JsonArray => Array.isArray(json)

/** Also lists the fields of JSON in a string. `rebuild` makes the whole value with another `json` in its place. */
const fieldsIn = (
  json: Schema.Json,
  path: ReadonlyArray<string> = [],
  rebuild = (same: Schema.Json) => same
): ReadonlyArray<Field> => {
  if (typeof json === "string")
    return /^\s*[[{]/.test(json)
      ? Option.match(parseJson(json), {
          onNone: () => [],
          onSome: (inner) => fieldsIn(inner, path, (other) => rebuild(JSON.stringify(other)))
        })
      : []
  if (isArray(json))
    return json.flatMap((one, index) =>
      fieldsIn(one, [...path, String(index)], (other) => rebuild(json.with(index, other)))
    )
  if (!isObject(json)) return []
  const entries = Object.entries(json)
  return entries.flatMap(([key, value], index) => {
    const field: Field = {
      path: [...path, key],
      without: () => rebuild(Object.fromEntries(entries.toSpliced(index, 1)))
    }
    const replace = (other: Schema.Json) => rebuild(Object.fromEntries(entries.with(index, [key, other])))
    return [field].concat(fieldsIn(value, field.path, replace))
  })
}

const byName = (json: Schema.Json) => Map.groupBy(fieldsIn(json), ({ path }) => path.at(-1))

/** The path of such a field in `stored`. `roundTrip` decodes and encodes again, and `known` is its result for `stored`. */
export const lostField = Effect.fnUntraced(function* <E>(
  roundTrip: (json: Schema.Json) => Effect.Effect<Schema.Json, E>,
  { known, next, stored }: Readonly<Record<"known" | "next" | "stored", Schema.Json>>
) {
  if (Equal.equals(stored, known)) return undefined
  const inKnown = byName(known)
  const inNext = byName(next)
  const inNextKnown = byName(yield* roundTrip(next))
  for (const [name, fields] of byName(stored)) {
    const count = (all: typeof inKnown) => all.get(name)?.length ?? 0
    if (fields.length - count(inKnown) <= Math.max(0, count(inNext) - count(inNextKnown))) continue
    for (const { path, without } of fields)
      if (Option.exists(yield* Effect.option(roundTrip(without())), Equal.equals(known))) return path.join(".")
  }
  return undefined
})
