/**
 * The configuration as a JSON Schema (draft 7), for editors.
 *
 * It accepts every file that `config check` accepts. It cannot see ranges of durations, rules that relate keys, or the
 * files that keys name.
 */
import { Schema, SchemaAST } from "effect"

import { hasRedacted } from "./sources/schemaKeys.ts"

type Json = Readonly<Record<string, unknown>>

/** The text of `coterie.schema.json`. */
export const jsonSchemaText = (schema: Schema.Top): string => {
  const head = {
    $schema: "http://json-schema.org/draft-07/schema#",
    title: "Configuration of a Coterie agent"
  }
  return `${JSON.stringify({ ...head, ...convert(schema.ast) }, null, 2)}\n`
}

const convert = (ast: SchemaAST.AST): Json => {
  const written = SchemaAST.toEncoded(ast)
  if (SchemaAST.isDeclaration(ast) && SchemaAST.isDeclaration(written)) return sectionByTag(ast.typeParameters)
  if (SchemaAST.isObjects(written)) return sectionOf(SchemaAST.isObjects(ast) ? ast : written)
  const [item] = SchemaAST.isArrays(ast) ? ast.rest : []
  return item === undefined ? scalar(written) : { type: "array", items: convert(item) }
}

const sectionOf = ({ indexSignatures: [open], propertySignatures }: SchemaAST.Objects): Json => {
  const keys = propertySignatures.filter(({ type }) => !SchemaAST.isNever(type))
  const mayBeInFile = ({ name, type }: SchemaAST.PropertySignature) =>
    hasRedacted(type) && keys.some((other) => other.name === `${String(name)}_file`)
  const required = keys.filter((key) => !isOptional(key.type) && !mayBeInFile(key)).map(({ name }) => name)
  return {
    type: "object",
    properties: Object.fromEntries(keys.map(({ name, type }) => [name, keyOf(type)])),
    ...(required.length > 0 && { required }),
    additionalProperties: open === undefined ? false : orEmpty(convert(open.type))
  }
}

const isOptional = (ast: SchemaAST.AST): boolean => SchemaAST.isOptional(SchemaAST.toEncoded(ast))

const keyOf = (ast: SchemaAST.AST): Json => {
  const { description, fallback } = ast.context?.annotations ?? {}
  const value = convert(ast)
  return { description, default: fallback, ...(isOptional(ast) ? orEmpty(value) : value) }
}

/** A key without a value, such as a section whose lines are all comments, counts as left out. */
const orEmpty = (value: Json): Json => {
  const { enum: words, type } = value
  if (type === undefined) return { anyOf: [value, { type: "null" }] }
  return {
    ...value,
    type: [type, "null"].flat(),
    ...(Array.isArray(words) && { enum: [words, null].flat() })
  }
}

/** Text needs no quotes, so an editor may take it for a number or a boolean. */
const scalar = (ast: SchemaAST.AST): Json => {
  const schema = Schema.make<Schema.Codec<unknown>>(ast)
  const converted = Schema.toJsonSchemaDocument(schema).schema
  if (!SchemaAST.isString(ast)) return converted
  const takes = Schema.is(schema)
  const others = [...(["0", "1234567890123456"].some(takes) ? ["number"] : []), ...(takes("true") ? ["boolean"] : [])]
  return { ...converted, type: ["string", ...others] }
}

/** The parameters are those of `sectionBy`: first the keys that all cases share, beginning with the tag, then each case. */
const sectionByTag = ([shared, ...cases]: ReadonlyArray<SchemaAST.AST>): Json => {
  const [tag] = shared !== undefined && SchemaAST.isObjects(shared) ? shared.propertySignatures : []
  if (tag === undefined) return {}
  const { name } = tag
  const sections = cases.filter(SchemaAST.isObjects)
  const keys = sections
    .flatMap(({ propertySignatures }) => propertySignatures)
    .filter((key) => key.name !== name && !SchemaAST.isNever(key.type))
  const anyCase = [...Map.groupBy(keys, (key) => key.name)].map(([key, same]) => [
    key,
    oneOrAny(same.map(({ type }) => keyOf(type)))
  ])
  return {
    type: "object",
    properties: { [name]: orEmpty(keyOf(tag.type)), ...Object.fromEntries(anyCase) },
    additionalProperties: false,
    allOf: [
      ...(shared?.annotations?.["infersTag"] === true ? [] : [when({ minProperties: 1 }, { required: [name] })]),
      ...sections.map((section) => {
        const literal = section.propertySignatures.map(({ type }) => type).find(SchemaAST.isLiteral)
        return when({ properties: { [name]: { const: literal?.literal } }, required: [name] }, sectionOf(section))
      })
    ]
  }
}

const when = (condition: Json, consequence: Json): Json => ({
  if: { type: "object", ...condition },
  // oxlint-disable-next-line unicorn/no-thenable -- a keyword of JSON Schema
  then: consequence
})

const oneOrAny = (values: ReadonlyArray<Json>): Json => {
  const distinct = [...new Map(values.map((value) => [JSON.stringify(value), value])).values()]
  return distinct.length === 1 ? { ...distinct[0] } : { description: distinct[0]?.["description"], anyOf: distinct }
}
