/** The compiler misses a misspelt option in a variable, and a misspelt `lease` or `secret` must not pass unnoticed. */
import { Predicate, SchemaAST } from "effect"

import { nearestWord } from "./core/nearestWord.ts"

interface Problem {
  readonly option: string
  readonly detail: string
}

/** The first option that is set and not among `known`. `prefix` is the path of its group, such as `tls.`. */
export const unknownAmong = (known: ReadonlyArray<string>, input: unknown, prefix = ""): Problem | undefined => {
  if (!Predicate.isObject(input)) return undefined
  const name = Object.keys(input).find((key) => input[key] !== undefined && !known.includes(key))
  if (name === undefined) return undefined
  const nearest = nearestWord(name, known)
  const hint = nearest === undefined ? "" : `. Did you mean ${nearest}?`
  const option = prefix + name
  return { option, detail: `${option} is not an option; the options are ${known.join(", ")}${hint}` }
}

/** The first option that neither the schema nor `others` has, also in nested groups such as `tls`. */
export const unknownIn = (
  ast: SchemaAST.AST,
  input: unknown,
  others: ReadonlyArray<string> = [],
  path = ""
): Problem | undefined => {
  const [item] = SchemaAST.isArrays(ast) ? ast.rest : []
  if (item !== undefined && Array.isArray(input))
    return input.map((entry, index) => unknownIn(item, entry, [], `${path}[${index}]`)).find(Predicate.isNotUndefined)
  if (!SchemaAST.isObjects(ast) || ast.indexSignatures.length > 0 || !Predicate.isObject(input)) return undefined
  const prefix = path === "" ? "" : `${path}.`
  return (
    unknownAmong([...ast.propertySignatures.map(({ name }) => String(name)), ...others], input, prefix) ??
    ast.propertySignatures
      .map(({ name, type }) => unknownIn(type, input[name], [], prefix + String(name)))
      .find(Predicate.isNotUndefined)
  )
}
