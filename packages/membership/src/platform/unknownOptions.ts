/** Finds an unknown option by a schema. */
import { Predicate, SchemaAST } from "effect"

import { unknownAmong, type UnknownOption } from "./core/unknownAmong.ts"

/** The first option that neither the schema nor `others` has, also in nested groups such as `tls`. */
export const unknownIn = (
  ast: SchemaAST.AST,
  input: unknown,
  others: ReadonlyArray<string> = [],
  path = ""
): UnknownOption | undefined => {
  const forms = SchemaAST.isUnion(ast) ? ast.types : [ast]
  const [item] = forms.find(SchemaAST.isArrays)?.rest ?? []
  if (item !== undefined && Array.isArray(input))
    return input.map((entry, index) => unknownIn(item, entry, [], `${path}[${index}]`)).find(Predicate.isNotUndefined)
  const groups = forms.filter(SchemaAST.isObjects)
  const isOpen = groups.length === 0 || groups.some(({ indexSignatures }) => indexSignatures.length > 0)
  // A `Redacted` or a pool may stand where a group could.
  if (isOpen || forms.some(SchemaAST.isDeclaration) || !Predicate.isObject(input)) return undefined
  const fields = groups.flatMap(({ propertySignatures }) => propertySignatures)
  const prefix = path === "" ? "" : `${path}.`
  return (
    unknownAmong([...new Set(fields.map(({ name }) => String(name))), ...others], input, prefix) ??
    fields
      .map(({ name, type }) => unknownIn(type, input[name], [], prefix + String(name)))
      .find(Predicate.isNotUndefined)
  )
}
