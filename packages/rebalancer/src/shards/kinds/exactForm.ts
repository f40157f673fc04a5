/**
 * How an encoded message travels when it contains something that a copy would not keep, such as a `DateTime`.
 *
 * Processes without a schema expect the schema's JSON form of such a message. But that form loses information:
 * `undefined` becomes `null`, and a `Date` looks like a string. So the JSON form travels with notes, from which a kind
 * restores the encoded message. For `{ at: DateTime, nickname: undefined }` these are:
 *
 *     value       { at: "2027-01-04T12:00:00.000Z", nickname: null }
 *     changes     { nickname: [undefined] }
 *     instances   { at: ["DateTimeUtc"] }
 *
 * Applying `changes` gives the _plain_ form, in which only the instances are replaced, each as its own schema says.
 * `instances` says where they were. Both go by field names, so the two ends may have different versions of the schema.
 */
import { types } from "node:util"
import { serialize } from "node:v8"

import { Data, Function, Option, Predicate, Record, Schema, SchemaAST } from "effect"

import { Annotated } from "../calls/Annotated.ts"
import { encodedBytesMax } from "../calls/values.ts"

/** Thrown for a value that fits its schema, but cannot travel. */
export class CannotTravel extends Data.Error<{ readonly message: string }> {}

/** Follows the shape of a value, and leaves out the members about which there is nothing to say. */
type Tree<Leaf extends ReadonlyArray<unknown>> = Leaf | { readonly [key: string]: Tree<Leaf> | undefined }
type Changes = Tree<readonly [replacement: unknown]>
type Instance = readonly [name: string, within?: Instances | undefined]
type Instances = Instance | { readonly [key: string]: Instances | undefined }
type Notes = readonly [Changes | undefined, Instances | undefined]

/** The encoded schemas that may describe a place in a message. There are several below a union. */
type Candidates = ReadonlyArray<SchemaAST.AST>
type Path = ReadonlyArray<string | number>
type Members = Readonly<Record<string, unknown>>

/** Whether `structuredClone` keeps all of a value. */
export const survivesCopy = (value: unknown, seen = new Set<object>()): boolean => {
  if (typeof value !== "object" || value === null) return typeof value !== "symbol" && typeof value !== "function"
  if (seen.has(value)) return true
  seen.add(value)
  if (hasMembers(value)) return Object.values(value).every((member) => survivesCopy(member, seen))
  if (types.isMap(value) || types.isSet(value)) return [...value].every((member) => survivesCopy(member, seen))
  return types.isDate(value) || types.isRegExp(value) || types.isArrayBuffer(value) || ArrayBuffer.isView(value)
}

/**
 * An encoded message as it travels. Its plain form does if it has no JSON form, or if that would exceed the limit of a
 * message: the notes repeat all bytes, maps and sets, which JSON lacks. Throws `CannotTravel`.
 */
export const annotate = (encoded: unknown, ast: SchemaAST.AST, json: () => Option.Option<unknown>): Annotated => {
  const [plain, instances] = toPlain(encoded, [ast], [])
  const extraBytes = (repeatedBytes(plain) * 4) / 3
  const fits = extraBytes < smallBytes || serialize(plain).length + extraBytes + smallBytes <= encodedBytesMax
  const value = fits ? Option.getOrElse(json(), () => plain) : plain
  return new Annotated(value, [changesBetween(value, plain), instances] satisfies Notes)
}

const smallBytes = 65_536

const repeatedBytes = (plain: unknown): number => {
  if (ArrayBuffer.isView(plain)) return plain.byteLength
  if (types.isMap(plain) || types.isSet(plain)) return serialize(plain).length
  return hasMembers(plain) ? Object.values(plain).reduce((sum: number, member) => sum + repeatedBytes(member), 0) : 0
}

/** The encoded message that `annotate` was given. */
export const restore = ({ notes, value }: Annotated, ast: SchemaAST.AST): unknown => {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Only `annotate` writes them, and a schema checks the result.
  const [changes, instances] = notes as Notes
  return fromPlain(applyChanges(value, changes), instances, [ast])
}

/** The classes that a schema names at its top, directly or in a union. */
export const declarationsOf = (candidates: Candidates): ReadonlyArray<SchemaAST.Declaration> =>
  alternatives(candidates).filter(SchemaAST.isDeclaration)

const toPlain = (value: unknown, candidates: Candidates, path: Path): readonly [unknown, Instances?] => {
  if (survivesCopy(value)) return [value]
  if (!hasMembers(value)) return instanceToPlain(value, candidates, path)
  const instances: Array<[string, Instances]> = []
  const plain = mapMembers(value, (member, key) => {
    const [own, within] = toPlain(member, candidatesAt(candidates, key), [...path, key])
    if (within !== undefined) instances.push([String(key), within])
    return own
  })
  return [plain, Object.fromEntries(instances)]
}

const instanceToPlain = (value: unknown, candidates: Candidates, path: Path): readonly [unknown, Instances?] => {
  const symbol = typeof value === "symbol" ? Symbol.keyFor(value) : undefined
  if (symbol !== undefined) return [symbol, [symbolName]]
  const form = formsOf(candidates).find(({ is }) => is(value))
  // As the `cause` of an error often is. It arrives as `structuredClone` copies it.
  if (form === undefined && types.isNativeError(value)) return [value]
  if (form === undefined) throw cannotTravel(value, path, "has no schema that says how to encode it")
  const encoded = form.encode(value)
  if (Option.isNone(encoded)) throw cannotTravel(value, path, "has a schema that refuses to encode it")
  const [plain, within] = toPlain(encoded.value, [form.ast], path)
  return [plain, within === undefined ? [form.name] : [form.name, within]]
}

const cannotTravel = (value: unknown, path: Path, problem: string): CannotTravel => {
  const what = Predicate.isObject(value) ? `instance of ${value.constructor.name}` : typeof value
  const where = path.length === 0 ? "" : ` at ${path.map((key) => `[${JSON.stringify(key)}]`).join("")}`
  return new CannotTravel({ message: `the ${what}${where} cannot be copied, and ${problem}` })
}

/** An instance that this end's schema does not know stays plain. Decoding then drops or refuses it. */
const fromPlain = (plain: unknown, instances: Instances | undefined, candidates: Candidates): unknown => {
  if (instances === undefined) return plain
  if (!isLeaf(instances))
    return mapMembers(plain, (member, key) => {
      const within = Object.hasOwn(instances, key) ? instances[key] : undefined
      return within === undefined ? member : fromPlain(member, within, candidatesAt(candidates, key))
    })
  const [name, within] = instances
  if (name === symbolName) return Symbol.for(String(plain))
  // A union may have several of one class, such as an `Option` of a `Duration` and one of a `URL`.
  const forms = formsOf(candidates).filter((form) => form.name === name)
  const parts = fromPlain(
    plain,
    within,
    forms.map(({ ast }) => ast)
  )
  const decoded = forms.map((form) => form.decode(parts))
  return Option.getOrElse(Option.firstSomeOf(decoded), () => plain)
}

const changesBetween = (from: unknown, to: unknown): Changes | undefined => {
  if (Object.is(from, to)) return undefined
  if (!hasMembers(from) || !hasMembers(to) || !haveSameKeys(from, to)) return [to]
  const changes = Record.filter(
    Record.map(to, (member, key) => changesBetween(from[key], member)),
    Predicate.isNotUndefined
  )
  return Record.isEmptyRecord(changes) ? undefined : changes
}

const applyChanges = (value: unknown, changes: Changes | undefined): unknown => {
  if (changes === undefined) return value
  if (isLeaf(changes)) return changes[0]
  return mapMembers(value, (member, key) => (Object.hasOwn(changes, key) ? applyChanges(member, changes[key]) : member))
}

const isLeaf: (tree: unknown) => tree is ReadonlyArray<unknown> = Array.isArray

export const hasMembers = (value: unknown): value is Members => {
  if (typeof value !== "object" || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return Array.isArray(value) || prototype === Object.prototype || prototype === null
}

const haveSameKeys = (one: Members, other: Members): boolean => {
  const keys = Object.keys(one)
  const otherKeys = Object.keys(other)
  if (Array.isArray(one) !== Array.isArray(other) || keys.length !== otherKeys.length) return false
  return keys.every((key, index) => key === otherKeys[index])
}

const mapMembers = (value: unknown, change: (member: unknown, key: string | number) => unknown): unknown => {
  if (Array.isArray(value)) return value.map(change)
  if (!hasMembers(value)) return value
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, change(member, key)]))
}

export const alternatives = (candidates: Candidates): Candidates =>
  candidates.flatMap((ast) => {
    if (SchemaAST.isUnion(ast)) return alternatives(ast.types)
    return SchemaAST.isSuspend(ast) ? alternatives([ast.thunk()]) : [ast]
  })

export const candidatesAt = (candidates: Candidates, key: string | number): Candidates => {
  const found = alternatives(candidates).flatMap((ast) => {
    if (typeof key === "number") return SchemaAST.isArrays(ast) ? (ast.elements[key] ?? ast.rest) : []
    if (!SchemaAST.isObjects(ast)) return []
    const field = ast.propertySignatures.find(({ name }) => name === key)
    return field?.type ?? ast.indexSignatures.map(({ type }) => type)
  })
  // In a recursive union, the same schemas would double at each level.
  return [...new Set(found)]
}

/** How the instances of one class are taken apart. Their contents, such as the value of an `Option`, stay as they are. */
interface Form {
  readonly name: string
  /** The schema of the parts. */
  readonly ast: SchemaAST.AST
  readonly is: (value: unknown) => boolean
  readonly encode: (value: unknown) => Option.Option<unknown>
  readonly decode: (parts: unknown) => Option.Option<unknown>
}

const symbolName = "~symbol"

const formsOf = (candidates: Candidates): ReadonlyArray<Form> => declarationsOf(candidates).flatMap(formOf)

type GetLink = (parameters: ReadonlyArray<Schema.Top>) => SchemaAST.Link | undefined

const formOf = Function.memoize((ast: SchemaAST.Declaration): ReadonlyArray<Form> => {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- As `Schema.Annotations.Declaration` says.
  const getLink = (ast.annotations?.["toCodecJson"] ?? ast.annotations?.["toCodec"]) as GetLink | undefined
  const typed = getLink?.(ast.typeParameters.map(schemaOf))
  const untyped = getLink?.(ast.typeParameters.map(() => Schema.Any))
  if (typed === undefined || untyped === undefined) return []
  const codec = schemaOf(new SchemaAST.Any(undefined, undefined, [untyped]))
  const form: Form = {
    name: nameOf(ast),
    ast: SchemaAST.toEncoded(typed.to),
    is: Schema.is(schemaOf(ast)),
    encode: Schema.encodeUnknownOption(codec),
    decode: Schema.decodeUnknownOption(codec)
  }
  return [form]
})

const schemaOf = (ast: SchemaAST.AST) => Schema.make<Schema.Codec<unknown>>(ast)

/** Tells the classes of one union apart. A user's own may have no name; the first that decodes the parts is taken then. */
const nameOf = ({ annotations = {} }: SchemaAST.Declaration): string => {
  const { expected, identifier, representation } = annotations
  const name = Predicate.hasProperty(representation, "id") ? representation.id : (identifier ?? expected)
  return typeof name === "string" ? name.replace("effect/schema/", "") : ""
}
