/**
 * Carries the fields that a schema does not know over to a changed value.
 *
 * Suppose that a new release has stored `{ limit: 1, banned: ["eve"] }`. An old node decodes that as `{ limit: 1 }`,
 * and changes it to `{ limit: 2 }`. It must store `{ limit: 2, banned: ["eve"] }`.
 */
import { Predicate, Schema, SchemaAST } from "effect"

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
  if (SchemaAST.isSuspend(ast)) return keepUnknownFields(ast.thunk(), stages)
  if (SchemaAST.isUnion(ast)) {
    const memberOf = (json: Schema.Json) => ast.types.find((type) => Schema.is(Schema.make<Schema.Top>(type))(json))
    const member = memberOf(stored)
    // The fields of one member mean nothing in another.
    return member !== undefined && member === memberOf(changed) ? keepUnknownFields(member, stages) : changed
  }
  if (SchemaAST.isObjects(ast) && isObject(stored) && isObject(known) && isObject(changed)) {
    return inObject(ast, new Map(Object.entries(stored)), new Map(Object.entries(known)), changed)
  }
  if (SchemaAST.isArrays(ast) && isArray(stored) && isArray(known) && isArray(changed)) {
    return inArray(stored, known, changed)
  }
  return changed
}

type Fields = ReadonlyMap<string, Schema.Json>

const isObject = (json: Schema.Json): json is Schema.JsonObject => Predicate.isObject(json)
const isArray = (json: Schema.Json): json is Schema.JsonArray => Array.isArray(json)

const inObject = (ast: SchemaAST.Objects, stored: Fields, known: Fields, changed: Schema.JsonObject): Schema.Json => {
  const declared = (key: string) => ast.propertySignatures.find(({ name }) => String(name) === key)
  const fields = new Map([...stored].filter(([key]) => !known.has(key) && declared(key) === undefined))
  for (const [key, value] of Object.entries(changed)) {
    const type = (declared(key) ?? ast.indexSignatures[0])?.type
    const before = stored.get(key)
    const seen = known.get(key)
    const isNew = type === undefined || before === undefined || seen === undefined
    fields.set(key, isNew ? value : keepUnknownFields(type, { stored: before, known: seen, changed: value }))
  }
  return Object.fromEntries(fields)
}

/** An element has no identity but its content, so only an unchanged element can be recognised, wherever it has moved. */
const inArray = (stored: Schema.JsonArray, known: Schema.JsonArray, changed: Schema.JsonArray): Schema.Json => {
  if (stored.length !== known.length) return changed
  const storedAs = Map.groupBy(stored, (_, index) => JSON.stringify(known[index]))
  return changed.map((element) => storedAs.get(JSON.stringify(element))?.shift() ?? element)
}
