/**
 * Makes each `Struct({})` of a schema drop unknown fields, as every other struct does.
 *
 * Effect reads `Struct({})` as "any value but null", and passes its fields through. They would then look like known
 * fields that an update has removed on purpose.
 */
import { Schema, SchemaAST } from "effect"

type AST = SchemaAST.AST

/** Any declared field turns that off. */
const closed = Schema.Struct({ "\0": Schema.optionalKey(Schema.Never) }).ast

/** Effect has no public function that maps the children of a node. */
const copy = <A extends AST>(ast: A, changes: Partial<A>): AST => {
  // oxlint-disable-next-line typescript/no-misused-spread -- the next line restores the prototype
  const changed = { ...ast, ...changes }
  Reflect.setPrototypeOf(changed, Reflect.getPrototypeOf(ast))
  return changed
}

const closeChildren = (ast: AST): AST => {
  if (SchemaAST.isUnion(ast)) return copy(ast, { types: ast.types.map(close) })
  if (SchemaAST.isArrays(ast)) return copy(ast, { elements: ast.elements.map(close), rest: ast.rest.map(close) })
  if (SchemaAST.isSuspend(ast)) return copy(ast, { thunk: new SchemaAST.Suspend(() => close(ast.thunk())).thunk })
  if (!SchemaAST.isObjects(ast)) return ast
  const { annotations, checks, context, encoding, indexSignatures, propertySignatures } = ast
  if (propertySignatures.length + indexSignatures.length === 0)
    return new SchemaAST.Union([closed, Schema.Struct({}).ast], undefined, annotations, checks, encoding, context)
  return copy(ast, {
    propertySignatures: propertySignatures.map(({ name, type }) => new SchemaAST.PropertySignature(name, close(type))),
    indexSignatures: indexSignatures.map(({ parameter, type }) => new SchemaAST.IndexSignature(parameter, close(type)))
  })
}

const close = (ast: AST): AST => {
  const [first, ...rest] = (ast.encoding ?? []).map(
    ({ to, transformation }) => new SchemaAST.Link(close(to), transformation)
  )
  return closeChildren(first === undefined ? ast : copy<AST>(ast, { encoding: [first, ...rest] }))
}

export const closeEmptyStructs = <A>(codec: Schema.Codec<A, Schema.Json>): Schema.Codec<A, Schema.Json> =>
  Schema.make<Schema.Codec<A, Schema.Json>>(close(codec.ast))
