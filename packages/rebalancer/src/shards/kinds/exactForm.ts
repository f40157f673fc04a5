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
 *
 * Usually the plain form is the JSON form. Then there are no changes, and the message is encoded only once. `instances`
 * must travel even then, because the receiver's version of the schema may also allow a string at `at`.
 */
import { types } from "node:util"
import { serialize } from "node:v8"

import { Data, Option, Predicate, Record, type SchemaAST } from "effect"

import { Annotated } from "../calls/Annotated.ts"
import { encodedBytesMax, isJson, isJsonPrimitive } from "../calls/values.ts"
import { type Form, Place } from "./Place.ts"

/** Thrown for a value that fits its schema, but cannot travel. */
export class CannotTravel extends Data.Error<{ readonly message: string }> {}

/** Follows the shape of a value, and leaves out the members about which there is nothing to say. */
type Tree<Leaf extends ReadonlyArray<unknown>> = Leaf | { readonly [key: string]: Tree<Leaf> | undefined }
type Changes = Tree<readonly [replacement: unknown]>
type Instance = readonly [name: string, within?: Instances | undefined]
type Instances = Instance | { readonly [key: string]: Instances | undefined }
type Notes = readonly [Changes | undefined, Instances | undefined]

type Members = Readonly<Record<string, unknown>>

/** Whether `structuredClone` keeps all of a value. */
export const survivesCopy = (value: unknown, seen?: Set<object>): boolean => {
  if (typeof value !== "object" || value === null) return typeof value !== "symbol" && typeof value !== "function"
  const members = hasMembers(value)
    ? Object.values(value)
    : types.isMap(value) || types.isSet(value)
      ? [...value]
      : undefined
  if (members === undefined)
    return types.isDate(value) || types.isRegExp(value) || types.isArrayBuffer(value) || ArrayBuffer.isView(value)
  if (seen?.has(value) === true) return true
  const visited = (seen ?? new Set()).add(value)
  return members.every((member) => survivesCopy(member, visited))
}

/**
 * An encoded message as it travels, without notes if a copy keeps it. Its plain form travels if it has no JSON form, or
 * if that would exceed the limit of a message: the notes repeat all bytes, maps and sets, which JSON lacks. Throws
 * `CannotTravel`.
 */
export const annotate = (encoded: unknown, ast: SchemaAST.AST, json: () => Option.Option<unknown>): Annotated => {
  const walk: Walk = { path: [], mayDiffer: false }
  const replaced = toPlain(encoded, Place.of(ast), walk)
  if (replaced === undefined) return new Annotated(encoded)
  const { instances, plain } = replaced
  if (!walk.mayDiffer) return new Annotated(plain, [noChanges, instances] satisfies Notes)
  const extraBytes = (repeatedBytes(plain) * 4) / 3
  const fits = extraBytes < smallBytes || serialize(plain).length + extraBytes + smallBytes <= encodedBytesMax
  const value = fits ? Option.getOrElse(json(), () => plain) : plain
  return new Annotated(value, [changesBetween(value, plain), instances] satisfies Notes)
}

/** Not `undefined`, which would keep the notes from travelling as JSON. */
const noChanges: Changes = {}

const smallBytes = 65_536

const repeatedBytes = (plain: unknown, within = new Set<object>()): number => {
  if (ArrayBuffer.isView(plain)) return plain.byteLength
  if (types.isMap(plain) || types.isSet(plain)) return serialize(plain).length
  if (!hasMembers(plain) || within.has(plain)) return 0
  within.add(plain)
  const bytes = Object.values(plain).reduce((sum: number, member) => sum + repeatedBytes(member, within), 0)
  within.delete(plain)
  return bytes
}

/** The encoded message that `annotate` was given. */
export const restore = ({ notes, value }: Annotated, ast: SchemaAST.AST): unknown => {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Only `annotate` writes them, and a schema checks the result.
  const [changes, instances] = notes as Notes
  return fromPlain(applyChanges(value, changes), instances, Place.of(ast))
}

/** One pass over a message. */
interface Walk {
  readonly path: Array<string | number>
  /** Whether the schema may write something else than the plain form. */
  mayDiffer: boolean
}

const symbolName = "~symbol"

/** A value that contains instances, without them. */
interface Replaced {
  readonly plain: unknown
  readonly instances: Instances
}

/** Undefined if a copy keeps the value. */
const toPlain = (value: unknown, place: Place, walk: Walk): Replaced | undefined => {
  if (place.forms.length === 0 && isJsonPrimitive(value)) return undefined
  const isContainer = hasMembers(value)
  if (!isContainer && !survivesCopy(value)) return instanceToPlain(value, place, walk)
  // `Schema.declare` can give plain data a JSON form of its own.
  walk.mayDiffer ||= place.forms.length > 0 && place.forms.some(({ is }) => is(value))
  if (isContainer && (place.describesMembers || !survivesCopy(value))) return membersToPlain(value, place, walk)
  walk.mayDiffer ||= !isJson(value)
  return undefined
}

const membersToPlain = (value: Members, place: Place, walk: Walk): Replaced | undefined => {
  let replaced: { readonly plain: Record<string, unknown>; readonly instances: Record<string, Instances> } | undefined
  for (const key of keysOf(value)) {
    walk.path.push(key)
    const member = toPlain(value[key], place.at(key), walk)
    walk.path.pop()
    if (member === undefined) continue
    replaced ??= { plain: shallowCopy(value), instances: {} }
    replaced.plain[key] = member.plain
    addNote(replaced.instances, key, member.instances)
  }
  return replaced
}

const instanceToPlain = (value: unknown, place: Place, walk: Walk): Replaced => {
  const symbol = typeof value === "symbol" ? Symbol.keyFor(value) : undefined
  walk.mayDiffer ||= symbol !== undefined
  if (symbol !== undefined) return { plain: symbol, instances: [symbolName] }
  const form = place.forms.find(({ is }) => is(value))
  // As the `cause` of an error often is. It arrives as an `Error` with its fields.
  if (form === undefined && types.isNativeError(value)) {
    walk.mayDiffer = true
    return { plain: value, instances: {} }
  }
  if (form === undefined) throw cannotTravel(value, walk, "has no schema that says how to encode it")
  // The members of a union may write one class in different ways.
  walk.mayDiffer ||= place.forms.some((other) => isOtherClass(other, form) && other.is(value))
  const encoded = form.encode(value)
  if (Option.isNone(encoded)) throw cannotTravel(value, walk, "has a schema that refuses to encode it")
  const within = toPlain(encoded.value, Place.of(form.ast), walk)
  return within === undefined
    ? { plain: encoded.value, instances: [form.name] }
    : { plain: within.plain, instances: [form.name, within.instances] }
}

const isOtherClass = (one: Form, other: Form): boolean => one !== other && (one.name !== other.name || one.name === "")

const cannotTravel = (value: unknown, { path }: Walk, problem: string): CannotTravel => {
  const what = Predicate.isObject(value) ? `instance of ${value.constructor.name}` : typeof value
  const where = path.length === 0 ? "" : ` at ${path.map((key) => `[${JSON.stringify(key)}]`).join("")}`
  return new CannotTravel({ message: `the ${what}${where} cannot be copied, and ${problem}` })
}

/** An instance that this end's schema does not know stays plain. Decoding then drops or refuses it. */
const fromPlain = (plain: unknown, instances: Instances | undefined, place: Place): unknown => {
  if (instances === undefined) return plain
  if (!isLeaf(instances))
    return changeMembers(plain, instances, (member, within, key) => fromPlain(member, within, place.at(key)))
  const [name, within] = instances
  if (name === symbolName) return Symbol.for(String(plain))
  const { forms, parts } = place.named(name)
  const restored = fromPlain(plain, within, parts)
  for (const form of forms) {
    const decoded = form.decode(restored)
    if (Option.isSome(decoded)) return decoded.value
  }
  return plain
}

const changesBetween = (from: unknown, to: unknown): Changes | undefined => {
  if (Object.is(from, to)) return undefined
  if (!hasMembers(from) || !hasMembers(to) || !haveSameKeys(from, to)) return [to]
  let changes: Record<string, Changes> | undefined
  for (const key of keysOf(to)) {
    const within = changesBetween(from[key], to[key])
    if (within !== undefined) addNote((changes ??= {}), key, within)
  }
  return changes
}

const addNote = <Note>(notes: Record<string, Note>, key: string | number, note: Note): void => {
  if (key === "__proto__") Record.assignProperty(notes, key, note)
  else notes[key] = note
}

const applyChanges = (value: unknown, changes: Changes | undefined): unknown => {
  if (changes === undefined) return value
  return isLeaf(changes) ? changes[0] : changeMembers(value, changes, applyChanges)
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

const keysOf = (value: Members): Iterable<string | number> => (Array.isArray(value) ? value.keys() : Object.keys(value))

const shallowCopy = (value: Members): Record<string, unknown> =>
  Array.isArray(value) ? Object.assign(value.slice() as {}, value) : { ...value }

/** A copy in which the members that have a note are changed. */
const changeMembers = <Note>(
  value: unknown,
  notes: Readonly<Record<string, Note | undefined>>,
  change: (member: unknown, note: Note | undefined, key: string | number) => unknown
): unknown => {
  if (!hasMembers(value)) return value
  const copy = shallowCopy(value)
  for (const key of keysOf(Array.isArray(value) ? value : notes))
    if (Object.hasOwn(notes, key) && Object.hasOwn(value, key)) copy[key] = change(value[key], notes[key], key)
  return copy
}
