/**
 * Carries the fields that a schema does not know over to a changed value.
 *
 * Suppose that a new release has stored `{ limit: 1, banned: ["eve"] }`. An old node decodes that as `{ limit: 1 }`,
 * and changes it to `{ limit: 2 }`. It must store `{ limit: 2, banned: ["eve"] }`.
 */
import { Equal, Option, Predicate, Schema, SchemaAST } from "effect"

/** One value as JSON, at three stages of a change. */
export interface Stages {
  readonly stored: Schema.Json
  /** `stored`, decoded and encoded again. */
  readonly known: Schema.Json
  readonly changed: Schema.Json
}

/** Returns `changed` with the unknown fields of `stored`. `ast` describes the encoded value. */
export const keepUnknownFields = (ast: SchemaAST.AST, stages: Stages): Schema.Json => {
  const { changed, known, stored } = stages
  if (Equal.equals(known, changed)) return stored
  if (SchemaAST.isSuspend(ast)) return keepUnknownFields(ast.thunk(), stages)
  if (SchemaAST.isUnion(ast)) {
    const memberOf = (json: Schema.Json) => ast.types.find((type) => Schema.is(Schema.make<Schema.Top>(type))(json))
    const member = memberOf(stored)
    // The fields of one member mean nothing in another.
    return member !== undefined && member === memberOf(changed) ? keepUnknownFields(member, stages) : changed
  }
  if (SchemaAST.isObjects(ast) && isObject(stored) && isObject(known) && isObject(changed)) {
    return inObject(ast, stored, new Map(Object.entries(known)), changed)
  }
  if (SchemaAST.isArrays(ast) && isArray(stored) && isArray(known) && isArray(changed)) {
    return inArray(ast, stored, known, changed)
  }
  return changed
}

type Fields = ReadonlyMap<string, Schema.Json>

const isObject = (json: Schema.Json): json is Schema.JsonObject => Predicate.isObject(json)
const isArray = (json: Schema.Json): json is Schema.JsonArray => Array.isArray(json)

/** The value without its unknown fields. `ast` has no transformations, so nothing else changes. */
const strip = <A>(ast: SchemaAST.AST, json: A): A =>
  Option.getOrElse(Schema.decodeOption(Schema.make<Schema.Codec<A>>(ast))(json), () => json)

/** Returns a function that gives the type of each field of `json` that the schema knows. */
const typesOf = ({ indexSignatures, propertySignatures }: SchemaAST.Objects, json: Schema.JsonObject) => {
  const records = indexSignatures.map(({ parameter, type }) => {
    const { ast } = Schema.Record(Schema.make<Schema.Record.Key>(parameter), Schema.Unknown)
    return { type, matching: strip(ast, json) }
  })
  return (key: string): SchemaAST.AST | undefined =>
    propertySignatures.find(({ name }) => String(name) === key)?.type ??
    records.find(({ matching }) => Object.hasOwn(matching, key))?.type
}

const inObject = (
  ast: SchemaAST.Objects,
  stored: Schema.JsonObject,
  known: Fields,
  changed: Schema.JsonObject
): Schema.Json => {
  const typeOf = typesOf(ast, stored)
  const storedFields: Fields = new Map(Object.entries(stored))
  const fields = new Map([...storedFields].filter(([key]) => !known.has(key) && typeOf(key) === undefined))
  for (const [key, value] of Object.entries(changed)) {
    const type = typeOf(key)
    const before = storedFields.get(key)
    const seen = known.get(key)
    const isNew = type === undefined || before === undefined || seen === undefined
    fields.set(key, isNew ? value : keepUnknownFields(type, { stored: before, known: seen, changed: value }))
  }
  return Object.fromEntries(fields)
}

/**
 * An element has no identity but its content, so only an unchanged element can be recognised, wherever it has moved.
 *
 * Decoding may reorder the elements, as a `HashSet` does, so a stored element is found by its known fields. Decoding
 * may also change an element, as a default does. Such elements are taken to have kept their order.
 */
const inArray = (
  ast: SchemaAST.Arrays,
  stored: Schema.JsonArray,
  known: Schema.JsonArray,
  changed: Schema.JsonArray
): Schema.Json => {
  const stripped = strip(ast, stored)
  if (Equal.equals(stripped, stored)) return changed
  const strippedTexts = stripped.map((element) => JSON.stringify(element))
  const knownTexts = known.map((element) => JSON.stringify(element))
  const strippedSet = new Set(strippedTexts)
  const knownSet = new Set(knownTexts)
  const altered = stored.length === known.length ? knownTexts.filter((text) => !strippedSet.has(text)) : []
  const texts = strippedTexts.map((text) => (knownSet.has(text) ? text : altered.shift()))
  const storedAs = Map.groupBy(stored, (_, index) => texts[index])
  return changed.map((element) => storedAs.get(JSON.stringify(element))?.shift() ?? element)
}
