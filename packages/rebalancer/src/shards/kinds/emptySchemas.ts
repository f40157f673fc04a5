/**
 * `Schema.Struct({})` takes any object, and `Schema.Void` any value, even if decoding is strict. So the first field
 * that a release adds to such a request needs a check of its own.
 */
import { SchemaAST } from "effect"

import { hasMembers } from "./exactForm.ts"
import { alternatives, candidatesAt } from "./Place.ts"

const isEmpty = (ast: SchemaAST.AST): boolean =>
  SchemaAST.isVoid(ast) ||
  (SchemaAST.isObjects(ast) && ast.propertySignatures.length === 0 && ast.indexSignatures.length === 0)

/** Whether an encoded schema has such a part. */
export const hasEmptyPart = (ast: SchemaAST.AST, seen = new Set<SchemaAST.AST>()): boolean =>
  alternatives([ast]).some((one) => {
    if (seen.size === seen.add(one).size) return false
    const parts = SchemaAST.isObjects(one)
      ? [...one.propertySignatures, ...one.indexSignatures].map(({ type }) => type)
      : SchemaAST.isArrays(one)
        ? [...one.elements, ...one.rest]
        : []
    return isEmpty(one) || parts.some((part) => hasEmptyPart(part, seen))
  })

/** The path of a field at a place where only such a schema takes an object. */
export const fieldInEmptyPart = (value: unknown, candidates: ReadonlyArray<SchemaAST.AST>): string | undefined => {
  if (!hasMembers(value) || candidates.length === 0) return undefined
  const isList = Array.isArray(value)
  const fitting = alternatives(candidates).filter((ast) => !SchemaAST.isNull(ast) && !SchemaAST.isUndefined(ast))
  for (const [key, member] of Object.entries(value)) {
    const within = fitting.every(isEmpty)
      ? ""
      : fieldInEmptyPart(member, candidatesAt(fitting, isList ? Number(key) : key))
    if (within !== undefined) return `[${JSON.stringify(key)}]${within}`
  }
  return undefined
}
