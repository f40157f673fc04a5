/** What the schema allows at a path: which keys, and what shape of value. */
import { Predicate, Schema, SchemaAST } from "effect"

import { isDurationText } from "../configValues.ts"
import type { Path } from "./SourceTree.ts"

/** Where the keys depend on one of them, every case with all that it takes. */
const casesOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> =>
  SchemaAST.isDeclaration(ast) ? ast.typeParameters.slice(1) : [ast]

const propertiesOf = (ast: SchemaAST.AST) =>
  casesOf(ast)
    .filter(SchemaAST.isObjects)
    .flatMap(({ propertySignatures }) => propertySignatures.filter(({ type }) => !SchemaAST.isNever(type)))

/** A value that may also be null or undefined has the shape of the value. */
const withoutEmpty = (ast: SchemaAST.AST | undefined): SchemaAST.AST | undefined => {
  if (ast !== undefined && SchemaAST.isSuspend(ast)) return withoutEmpty(ast.thunk())
  if (ast === undefined || !SchemaAST.isUnion(ast)) return ast
  const filled = ast.types.filter((type) => !SchemaAST.isUndefined(type) && !SchemaAST.isNull(type))
  return filled.length === 1 ? withoutEmpty(filled[0]) : ast
}

/** A `Schema.Class` is encoded by the struct that is also its type parameter. */
const fieldsOfClass = (ast: SchemaAST.AST): SchemaAST.AST | undefined => {
  const [fields] = SchemaAST.isDeclaration(ast) && !isRedacted(ast) ? ast.typeParameters : []
  return fields !== undefined && fields === ast.encoding?.[0].to ? fields : undefined
}

/** What each case or member of a union takes at the segment. */
const children = (ast: SchemaAST.AST, segment: PropertyKey): ReadonlyArray<SchemaAST.AST> => {
  if (SchemaAST.isUnion(ast)) return ast.types.flatMap((type) => children(type, segment))
  if (SchemaAST.isSuspend(ast)) return children(ast.thunk(), segment)
  const fields = fieldsOfClass(ast)
  if (fields !== undefined) return children(fields, segment)
  if (SchemaAST.isArrays(ast)) {
    const element = ast.elements[Number(segment)]
    return element === undefined ? ast.rest : [element]
  }
  const named = propertiesOf(ast).flatMap(({ name, type }) => (name === segment ? [type] : []))
  return named.length === 0 && SchemaAST.isObjects(ast) ? ast.indexSignatures.map(({ type }) => type) : named
}

/** The members of a union must agree on the kind of value, because the text is read before a member is chosen. */
const child = (ast: SchemaAST.AST, segment: PropertyKey): SchemaAST.AST | undefined => {
  const [first, ...others] = children(ast, segment).map(withoutEmpty)
  const agrees = (other: SchemaAST.AST | undefined): boolean =>
    other === first ||
    (other?._tag === "String" &&
      first?._tag === "String" &&
      other.annotations?.["content"] === first.annotations?.["content"])
  return !SchemaAST.isUnion(ast) || others.every(agrees) ? first : undefined
}

const schemaAt = (schema: Schema.Top, path: Path): SchemaAST.AST | undefined => {
  let ast: SchemaAST.AST | undefined = Schema.toEncoded(schema).ast
  for (const segment of path) ast = ast && child(ast, segment)
  return ast
}

/** The schemas that may decode the value at the path: one for each case or member of a union above it. */
export const codecsAt = (schema: Schema.Top, path: Path): ReadonlyArray<Schema.Codec<unknown>> =>
  path
    .reduce<ReadonlyArray<SchemaAST.AST>>(
      (asts, segment) => asts.flatMap((ast) => children(ast, segment)),
      [schema.ast]
    )
    .map((ast) => Schema.make<Schema.Codec<unknown>>(ast))

/** Whether the key at the path must be written, in at least one case or member of a union above it. */
export const isRequiredAt = (schema: Schema.Top, path: Path): boolean =>
  codecsAt(Schema.toEncoded(schema), path).some(({ ast }) => !SchemaAST.isOptional(ast))

/** The keys allowed below the path; empty where any or none is. */
export const keysAt = (schema: Schema.Top, path: Path): ReadonlyArray<string> => {
  const ast = schemaAt(schema, path)
  return ast === undefined ? [] : [...new Set(propertiesOf(ast).map(({ name }) => String(name)))]
}

/** Whether the value at the path is a length of time. */
export const isDurationAt = (schema: Schema.Top, path: Path): boolean => {
  const ast = schemaAt(schema, path)
  return ast !== undefined && isDurationText(ast)
}

/**
 * The shape of the value at the path: `open` is a section of free keys, and `typed` is a number or anything else that
 * YAML's own types fit.
 */
export const shapeAt = (
  schema: Schema.Top,
  path: Path
): "text" | "switch" | "typed" | "list" | "section" | "open" | undefined => {
  const ast = schemaAt(schema, path)
  if (ast === undefined) return undefined
  if (SchemaAST.isBoolean(ast)) return "switch"
  if (SchemaAST.isArrays(ast)) return "list"
  if (SchemaAST.isDeclaration(ast)) return "section"
  if (SchemaAST.isObjects(ast)) return ast.indexSignatures.length > 0 ? "open" : "section"
  return isText(ast) ? "text" : "typed"
}

/** A union counts as text if one of its members takes any text, or if all of them are text. */
const isText = (ast: SchemaAST.AST): boolean => {
  if (SchemaAST.isUnion(ast)) return ast.types.some(SchemaAST.isString) || ast.types.every(isText)
  if (SchemaAST.isLiteral(ast)) return typeof ast.literal === "string"
  if (SchemaAST.isEnum(ast)) return ast.enums.every(([, value]) => typeof value === "string")
  return !SchemaAST.isNumber(ast) && !SchemaAST.isBoolean(ast) && !SchemaAST.isObjects(ast) && !SchemaAST.isArrays(ast)
}

/**
 * What the file at the path must hold; undefined unless the value is a `FilePath` or a `PemFile`. The file of a secret
 * may also be one member of a union.
 */
export const fileContentAt = (schema: Schema.Top, path: Path, value?: string): unknown => {
  const ast = schemaAt(schema, path)
  if (ast === undefined) return undefined
  const members = secretOfFileAt(schema, path, value) === undefined ? [ast] : membersOf(ast)
  return members.map(({ annotations }) => annotations?.["content"]).find(Predicate.isNotUndefined)
}

/** Whether a reload must not log the value, although `config show` prints it. */
export const mayHoldSecretsAt = (schema: Schema.Top, path: Path): boolean => {
  const ast = schemaAt(schema, path)
  return ast !== undefined && SchemaAST.resolve(ast)?.["mayHoldSecrets"] === true
}

const membersOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> => {
  if (SchemaAST.isSuspend(ast)) return membersOf(ast.thunk())
  return SchemaAST.isUnion(ast) ? ast.types.flatMap(membersOf) : [ast]
}

/**
 * The path of the secret `x`, if this is the path of a `FilePath` named `x_file` beside it. In a union, a `value` that
 * is one of the literals names no file.
 */
export const secretOfFileAt = (schema: Schema.Top, path: Path, value?: string): Path | undefined => {
  const [, secret] = /^(.+)_file$/.exec(String(path.at(-1))) ?? []
  if (secret === undefined) return undefined
  const twin = [...path.slice(0, -1), secret]
  const written = Schema.toEncoded(schema)
  const members = codecsAt(written, path).flatMap(({ ast }) => membersOf(ast))
  if (members.some((ast) => SchemaAST.isLiteral(ast) && ast.literal === value)) return undefined
  const isFile = members.some(({ annotations }) => annotations?.["content"] !== undefined)
  const hasTwin = [written, schema].some((side) => codecsAt(side, twin).length > 0)
  return isFile && hasTwin && isSecretAt(schema, twin) ? twin : undefined
}

/** Whether the value is itself a secret, or a list or record of secrets. A section with a secret in it is neither. */
const isSecretAt = (schema: Schema.Top, path: Path): boolean => {
  const levels = path.map((_, depth) => codecsAt(schema, path.slice(0, depth + 1)).map(({ ast }) => ast))
  const deepest = levels.findLast(({ length }) => length > 0) ?? []
  // A transformation above the key hides its path, so the key is then looked up by its name.
  const types =
    deepest === levels.at(-1)
      ? deepest
      : deepest
          .flatMap((ast) => reachableFrom(ast, partsOf).flatMap(propertiesOf))
          .flatMap(({ name, type }) => (name === path.at(-1) ? [type] : []))
  if (types.length === 0) return mayBeSecretAt(schema, path)
  const isWrittenAsText = shapeAt(schema, path) === "text"
  const parts = (ast: SchemaAST.AST) => (isWrittenAsText || propertiesOf(ast).length === 0 ? partsOf(ast) : [])
  return types.some((type) => reachableFrom(type, parts).some(isRedacted))
}

/** The minimum length of the secret at the path. */
export const secretLengthAt = (schema: Schema.Top, path: Path): number => {
  const lengthMin = schemaAt(schema, path)?.annotations?.["lengthMin"]
  return typeof lengthMin === "number" ? lengthMin : 0
}

/** Whether the text at the path may be a secret or a part of one, even if it is not valid. */
export const mayBeSecretAt = (schema: Schema.Top, path: Path): boolean => {
  const levels = path.map((_, depth) => codecsAt(schema, path.slice(0, depth + 1)).map(({ ast }) => ast))
  const deepest = levels.findLast(({ length }) => length > 0) ?? []
  return levels.flat().some(isRedacted) || deepest.some(hasRedacted)
}

const isRedacted = ({ annotations }: SchemaAST.AST): boolean => {
  const representation = annotations?.["representation"]
  return Predicate.hasProperty(representation, "id") && representation.id === "effect/schema/Redacted"
}

/** Whether the type is a `Redacted`, or has one at any depth. */
export const hasRedacted = (ast: SchemaAST.AST): boolean => reachableFrom(ast, partsOf).some(isRedacted)

const reachableFrom = (ast: SchemaAST.AST, parts: typeof partsOf): ReadonlyArray<SchemaAST.AST> => {
  const found = new Set([ast])
  for (const inner of found) for (const part of parts(inner)) found.add(part)
  return [...found]
}

const partsOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> => {
  if (SchemaAST.isObjects(ast)) return [...ast.propertySignatures, ...ast.indexSignatures].map(({ type }) => type)
  if (SchemaAST.isArrays(ast)) return [...ast.elements, ...ast.rest]
  if (SchemaAST.isUnion(ast)) return ast.types
  if (SchemaAST.isSuspend(ast)) return [ast.thunk()]
  return SchemaAST.isDeclaration(ast) ? ast.typeParameters : []
}
