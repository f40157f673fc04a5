/**
 * Which messages with instances need no notes, because their schema's JSON form says all about them.
 *
 * In `Schema.Struct({ at: Schema.DateTimeUtc })`, the string at `at` can only be a `DateTime`. In
 * `Schema.Union([Schema.String, Schema.DateTimeUtc])`, it could be either.
 *
 * A receiver may try the schema itself before its JSON form, as release 2.0 does. So the schema must also refuse the
 * JSON form of an instance.
 */
import { Option, Predicate, Schema, SchemaAST } from "effect"

import { isJsonPrimitive } from "../calls/values.ts"
import { hasMembers } from "./exactForm.ts"
import { alternatives } from "./Place.ts"

type AST = SchemaAST.AST

/** Whether a schema has instances, and its JSON form loses nothing. False if that is not obvious. */
export const hasLosslessInstances = (ast: AST): boolean => {
  const parts = new Set([ast])
  for (const part of parts) for (const within of partsOf(part)) parts.add(within)
  const all = [...parts]
  // Unions last, because they may be compared only if they have no recursive member.
  return (
    all.every(isLossless) &&
    all.some((part) => part.encoding === undefined && SchemaAST.isDeclaration(part)) &&
    all.every((part) => part.encoding !== undefined || !SchemaAST.isUnion(part) || isUnambiguous(part))
  )
}

/**
 * Whether JSON has all but the instances of a message that fits such a schema. With `undefined` or `NaN`, a message
 * still needs notes: in the receiver's release, the field may also take `null` or a string.
 */
export const lacksOnlyInstances = (encoded: unknown): boolean => {
  if (typeof encoded !== "object" || encoded === null) return isJsonPrimitive(encoded)
  if (hasMembers(encoded)) return Object.values(encoded).every(lacksOnlyInstances)
  return !Option.isOption(encoded) || Option.isNone(encoded) || lacksOnlyInstances(encoded.value)
}

/** The parts that describe what travels. */
const partsOf = (ast: AST): ReadonlyArray<AST> => {
  if (ast.encoding !== undefined) return ast.encoding.slice(-1).map(({ to }) => to)
  if (SchemaAST.isObjects(ast)) return [...ast.propertySignatures, ...ast.indexSignatures].map(({ type }) => type)
  if (SchemaAST.isArrays(ast)) return [...ast.elements, ...ast.rest]
  if (SchemaAST.isUnion(ast)) return ast.types
  return SchemaAST.isDeclaration(ast) ? ast.typeParameters : []
}

const losslessTypes = new Set<AST["_tag"]>(["String", "Number", "Boolean", "Null", "Undefined", "Arrays", "Union"])
const losslessClasses = new Set<unknown>(["effect/schema/DateTimeUtc", "effect/schema/Option"])

/** Without regard to its parts. */
const isLossless = (ast: AST): boolean => {
  // A middleware, such as `Schema.catchDecoding`, may take the JSON form for a wrong value and replace it.
  if (ast.encoding !== undefined)
    return ast.encoding.every(({ transformation }) => transformation._tag !== "Middleware")
  if (SchemaAST.isLiteral(ast)) return typeof ast.literal !== "bigint"
  if (SchemaAST.isDeclaration(ast)) {
    const representation = ast.annotations?.["representation"]
    return Predicate.hasProperty(representation, "id") && losslessClasses.has(representation.id)
  }
  if (!SchemaAST.isObjects(ast)) return losslessTypes.has(ast._tag)
  // An empty struct takes any value.
  return ast.propertySignatures.length > 0
    ? ast.indexSignatures.length === 0
    : ast.indexSignatures.length === 1 && ast.indexSignatures.every(({ parameter }) => parameter === Schema.String.ast)
}

const isUnambiguous = (union: SchemaAST.Union): boolean => {
  const members = alternatives([SchemaAST.toEncoded(union)]).map(formsOf)
  return members.every((forms, index) =>
    members.slice(0, index).every((others) => forms.every((form) => others.every((other) => areDistinct(form, other))))
  )
}

/** An encoded schema, and the alternatives of its JSON form. */
const formsOf = (ast: AST): ReadonlyArray<AST> => [
  ast,
  ...alternatives([SchemaAST.toEncoded(Schema.toCodecJson(Schema.make<Schema.Top>(ast)).ast)])
]

/** Whether no value fits both. */
const areDistinct = (one: AST, other: AST): boolean => {
  if (SchemaAST.isLiteral(one) && SchemaAST.isLiteral(other)) return one.literal !== other.literal
  if (!SchemaAST.isObjects(one) || !SchemaAST.isObjects(other)) return typeOf(one) !== typeOf(other)
  return tagsOf(one).some((tag) =>
    tagsOf(other).some(({ name, type }) => name === tag.name && areDistinct(type, tag.type))
  )
}

const tagsOf = ({ propertySignatures }: SchemaAST.Objects) =>
  propertySignatures.filter(({ type }) => SchemaAST.isLiteral(type) && !SchemaAST.isOptional(type))

const typeOf = (ast: AST): string => {
  if (SchemaAST.isLiteral(ast)) return typeof ast.literal
  // An instance may fit a struct.
  return SchemaAST.isDeclaration(ast) ? "objects" : ast._tag.toLowerCase()
}
