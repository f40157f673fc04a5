/** Parses messages with code that Effect generates from their schemas. */
import { Function, type Result, Schema, SchemaAST, type SchemaIssue, SchemaParser } from "effect"
import { enable } from "effect/schema/SchemaJITCompiler"

type Parse = (value: unknown) => Result.Result<unknown, SchemaIssue.Issue>

/** Decodes with a schema, which is compiled at the first use. Where a runtime forbids that, it is interpreted. */
export const compileSchema = (ast: SchemaAST.AST, options?: SchemaAST.ParseOptions): Parse => {
  let parse: Parse | undefined
  return (value) => (parse ??= compile(copyNode(ast), options))(value)
}

const compile = (ast: SchemaAST.AST, options: SchemaAST.ParseOptions | undefined): Parse => {
  enable(ast)
  return SchemaParser.decodeUnknownResult(Schema.make<Schema.Codec<unknown>>(ast), options)
}

/**
 * Effect keeps one parser for each node of a schema. Without a copy, the user's own uses of the schema and its parts
 * would be compiled too, and would run their checks twice on an invalid value.
 */
const copyNode: <Node extends object>(node: Node) => Node = Function.memoize(<Node extends object>(node: Node) => {
  const copy = { ...node }
  for (const [name, field] of Object.entries(node)) Reflect.set(copy, name, copyField(field))
  if (node instanceof SchemaAST.Suspend) Reflect.set(copy, "thunk", () => copyNode(node.thunk()))
  Reflect.setPrototypeOf(copy, Reflect.getPrototypeOf(node))
  return copy
})

const nodeClasses = [SchemaAST.Link, SchemaAST.PropertySignature, SchemaAST.IndexSignature]

const copyField = (field: unknown): unknown => {
  if (Array.isArray(field)) return field.map(copyField)
  if (SchemaAST.isAST(field)) return copyNode(field)
  return field instanceof Object && nodeClasses.some((one) => field instanceof one) ? copyNode(field) : field
}
