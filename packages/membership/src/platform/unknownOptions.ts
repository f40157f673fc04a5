/**
 * The compiler misses a misspelt option in a variable. Rejecting it would break programs that pass their whole settings
 * object.
 */
import { Effect, Predicate, SchemaAST } from "effect"

import { logSeldom } from "./logSeldom.ts"

/** Warns of the options that are not among `known`. */
export const warnOfUnknown = (of: string, known: ReadonlyArray<string>, input: unknown): Effect.Effect<void> => {
  const unknown = Object.keys(Predicate.isObject(input) ? input : {}).filter((key) => !known.includes(key))
  if (unknown.length === 0) return Effect.void
  const message = `${of}: ignores ${unknown.join(", ")}; the options are ${known.join(", ")}`
  return Effect.logWarning(message).pipe(logSeldom(message))
}

/** Warns of the options that neither the schema nor `others` has, also in nested groups such as `tls`. */
export const warnOfUnknownIn = Effect.fnUntraced(function* (
  of: string,
  ast: SchemaAST.AST,
  input: unknown,
  others: ReadonlyArray<string> = []
): Effect.fn.Return<void> {
  if (SchemaAST.isArrays(ast) && Array.isArray(input) && ast.rest[0] !== undefined)
    for (const entry of input) yield* warnOfUnknownIn(of, ast.rest[0], entry)
  if (!SchemaAST.isObjects(ast) || ast.indexSignatures.length > 0 || !Predicate.isObject(input)) return
  yield* warnOfUnknown(of, [...ast.propertySignatures.map(({ name }) => String(name)), ...others], input)
  for (const { name, type } of ast.propertySignatures)
    yield* warnOfUnknownIn(`${of}.${String(name)}`, type, input[name])
})
