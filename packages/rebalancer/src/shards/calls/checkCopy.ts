/**
 * Finds what V8's format would lose of a value.
 *
 * Unlike `structuredClone`, `v8.serialize` refuses no instance. It keeps the own enumerable fields of any object that
 * it does not know, so a `URL` would arrive as `{}`. An instance may therefore travel only if those fields are all its
 * data.
 */
import { types } from "node:util"

import { Predicate } from "effect"

/** An error within a value, and those of its fields that can travel. V8 keeps only its message, stack and cause. */
export type ErrorFields = readonly [error: Error, fields: ReadonlyArray<readonly [string, unknown]>]

/** Copied from an error even where they are inherited or not enumerable. */
export const errorFields = ["name", "message", "stack", "cause", "_tag", "code", "data", "errors"]

interface Walk {
  readonly seen: Set<object>
  /** The same objects, in order. */
  readonly visited: Array<object>
  readonly errors: Array<ErrorFields>
}

/** The first part of a value that cannot travel. */
interface Loss {
  readonly what: string
  readonly path: string
  readonly why: string
}

/** Throws if a copy would lose data. Returns the errors within the value, whose fields must travel beside it. */
export const checkCopy = (value: unknown): ReadonlyArray<ErrorFields> => {
  const walk: Walk = { seen: new Set(), visited: [], errors: [] }
  const loss = lossIn(value, walk)
  if (loss === undefined) return walk.errors
  throw new TypeError(`the ${loss.what}${loss.path && ` at ${loss.path}`} could not be cloned: ${loss.why}`)
}

const lossIn = (value: unknown, walk: Walk): Loss | undefined => {
  if (typeof value === "function" || typeof value === "symbol")
    return { what: typeof value, path: "", why: "only data can be sent" }
  if (typeof value !== "object" || value === null || walk.seen.has(value) || ArrayBuffer.isView(value)) return undefined
  walk.seen.add(value)
  const count = walk.visited.push(value)
  const loss = lossInObject(value, walk)
  // An error leaves such a field out and goes on. Whatever was found below the field may lead back to it.
  if (loss !== undefined) for (const object of walk.visited.splice(count - 1)) walk.seen.delete(object)
  return loss
}

const lossInObject = (value: object, walk: Walk): Loss | undefined => {
  if (types.isProxy(value)) return { what: "Proxy", path: "", why: "send the object behind it" }
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype === Object.prototype || prototype === Array.prototype || prototype === null)
    return lossInMembers(value, walk)
  if (types.isNativeError(value)) return lossInError(value, walk)
  const why = whyNotCopied(value, prototype)
  if (why !== undefined)
    return { what: `instance of ${className(prototype)}`, path: "", why: `${why}; send its data in a plain object` }
  return lossInMembers(types.isMap(value) || types.isSet(value) ? [...value] : value, walk)
}

const lossInMembers = (value: object, walk: Walk): Loss | undefined => {
  const members = Object.values(value)
  for (let index = 0; index < members.length; index++) {
    const loss = lossIn(members[index], walk)
    if (loss !== undefined) return { ...loss, path: `[${JSON.stringify(Object.keys(value)[index])}]${loss.path}` }
  }
  return undefined
}

/** As with a thrown error, a field that cannot be sent is left out: it is often a socket or a request. */
const lossInError = (error: Error, walk: Walk): undefined => {
  const fields: Array<readonly [string, unknown]> = []
  for (const name of new Set([...errorFields, ...Object.keys(error)])) {
    const field: unknown = name === "stack" ? undefined : Reflect.get(error, name)
    if (field === undefined) continue
    const errorsBefore = walk.errors.length
    if (lossIn(field, walk) === undefined) fields.push([name, field])
    else {
      walk.errors.length = errorsBefore
      // It replaces V8's own copy.
      if (name === "cause") fields.push([name, undefined])
    }
  }
  walk.errors.push([error, fields])
  return undefined
}

/** V8 keeps the contents of these, but no further field. */
const keptWithoutFields = [types.isDate, types.isMap, types.isSet, types.isRegExp, types.isArrayBuffer]

const whyNotCopied = (value: object, prototype: object): string | undefined => {
  const { hasMethods, hides, isBuiltIn } = classOf(prototype)
  if (hides !== undefined) return hides
  const hasFields = Object.keys(value).length > 0
  if (keptWithoutFields.some((is) => is(value))) return hasFields ? "its own fields would be lost" : undefined
  if (Array.isArray(value) || types.isBoxedPrimitive(value)) return undefined
  if (isBuiltIn || (hasMethods && !hasFields)) return "its data is not in its fields"
  const symbols = Object.getOwnPropertySymbols(value)
  return symbols.some((symbol) => Object.prototype.propertyIsEnumerable.call(value, symbol))
    ? "it has a symbol as a key"
    : undefined
}

/** What a prototype and those above it show of their instances. */
interface Class {
  /** Why the instances have data outside their own fields. */
  readonly hides: string | undefined
  readonly hasMethods: boolean
  /** Whether it extends a class of the runtime other than `Object`. */
  readonly isBuiltIn: boolean
}

const classes = new WeakMap<object, Class>()

/** Only a class's source shows its private fields. The other names are those of compilers for older runtimes. */
const privateField = /\bthis\.#[\w$]+(?![\w$(])|__classPrivateFieldGet|__privateGet|_class_?private_?field_?get/i

const classOf = (prototype: object): Class => {
  let known = classes.get(prototype)
  if (known === undefined) classes.set(prototype, (known = readClass(prototype)))
  return known
}

const readClass = (prototype: object): Class => {
  const parent = Reflect.getPrototypeOf(prototype)
  const members = Object.getOwnPropertyDescriptors(prototype)
  const made: unknown = Object.hasOwn(prototype, "constructor") ? prototype.constructor : undefined
  const source = Predicate.isFunction(made) ? Function.prototype.toString.call(made) : ""
  // `Object.prototype` has no parent, in whichever realm.
  if (/\[native code\]\s*\}$/.test(source)) return { hides: undefined, hasMethods: false, isBuiltIn: parent !== null }
  const above = parent === null ? undefined : classOf(parent)
  // Effect marks its types with names that begin with a tilde.
  const names = Object.keys(members).filter((name) => name !== "constructor" && !name.startsWith("~"))
  const inherited = names.find((name) => !Predicate.isFunction(members[name]?.value))
  const hidesField = inherited === undefined ? undefined : `${inherited} is a getter or is inherited`
  return {
    hides: privateField.test(source) ? "it has private fields" : (hidesField ?? above?.hides),
    hasMethods: names.length > 0 || above?.hasMethods === true,
    isBuiltIn: above?.isBuiltIn === true
  }
}

const className = (prototype: object): string =>
  Predicate.hasProperty(prototype.constructor, "name") ? prototype.constructor.name : "a class"
