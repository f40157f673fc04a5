/** What the schema allows at a path: which keys, and what shape of value. */
import { Schema, SchemaAST } from "effect"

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
  if (ast === undefined || !SchemaAST.isUnion(ast)) return ast
  const filled = ast.types.filter((type) => !SchemaAST.isUndefined(type) && !SchemaAST.isNull(type))
  return filled.length === 1 ? withoutEmpty(filled[0]) : ast
}

const child = (ast: SchemaAST.AST, segment: PropertyKey): SchemaAST.AST | undefined => {
  if (SchemaAST.isArrays(ast)) return ast.elements[Number(segment)] ?? ast.rest[0]
  const open = SchemaAST.isObjects(ast) ? ast.indexSignatures[0]?.type : undefined
  return propertiesOf(ast).find(({ name }) => name === segment)?.type ?? open
}

const schemaAt = (schema: Schema.Top, path: Path): SchemaAST.AST | undefined => {
  let ast: SchemaAST.AST | undefined = Schema.toEncoded(schema).ast
  for (const segment of path) ast = ast && withoutEmpty(child(ast, segment))
  return ast
}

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

/** What the file at the path must hold; undefined unless the value is a `FilePath` or a `PemFile`. */
export const fileContentAt = (schema: Schema.Top, path: Path): unknown =>
  schemaAt(schema, path)?.annotations?.["content"]

/** Whether a reload must not log the value, although `config show` prints it. */
export const mayHoldSecretsAt = (schema: Schema.Top, path: Path): boolean => {
  const ast = schemaAt(schema, path)
  return ast !== undefined && SchemaAST.resolve(ast)?.["mayHoldSecrets"] === true
}

/**
 * The minimum length of the secret that the file at this path holds; undefined unless the key is `x_file` beside a
 * `Secret` named `x`.
 */
export const secretLengthAt = (schema: Schema.Top, path: Path): number | undefined => {
  const [, secret] = /^(.+)_file$/.exec(String(path.at(-1))) ?? []
  if (secret === undefined) return undefined
  const lengthMin = schemaAt(schema, [...path.slice(0, -1), secret])?.annotations?.["lengthMin"]
  return typeof lengthMin === "number" ? lengthMin : undefined
}
