/** What an encoded schema says about each place in its messages. Each result is worked out once. */
import { Function, type Option, Predicate, Schema, SchemaAST } from "effect"

/** The encoded schemas that may describe a place. There are several below a union. */
export type Candidates = ReadonlyArray<SchemaAST.AST>

/** How the instances of one class are taken apart. Their contents, such as the value of an `Option`, stay as they are. */
export interface Form {
  readonly name: string
  /** The schema of the parts. */
  readonly ast: SchemaAST.AST
  readonly is: (value: unknown) => boolean
  readonly encode: (value: unknown) => Option.Option<unknown>
  readonly decode: (parts: unknown) => Option.Option<unknown>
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

/** The classes that a schema names at its top, directly or in a union. */
export const declarationsOf = (candidates: Candidates): ReadonlyArray<SchemaAST.Declaration> =>
  alternatives(candidates).filter(SchemaAST.isDeclaration)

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

/** A place in a message. The same candidates give the same `Place`, so a recursive schema has only a few. */
export class Place {
  /** The classes whose instances may be here. */
  readonly forms: ReadonlyArray<Form>
  /** Whether a schema describes the members of an object or an array here. */
  readonly describesMembers: boolean
  readonly #candidates: Candidates
  readonly #fields: ReadonlySet<PropertyKey>
  /** From this index on, all elements have the same place. */
  readonly #restIndex: number
  readonly #members = new Map<string | number | undefined, Place>()
  readonly #named = new Map<string, { readonly forms: ReadonlyArray<Form>; readonly parts: Place }>()
  readonly #or = Function.memoize((ast: SchemaAST.AST): Place => new Place([...this.#candidates, ast]))

  static readonly #nowhere = new Place([])

  static of(...candidates: Candidates): Place {
    return candidates.reduce((place, ast) => place.#or(ast), Place.#nowhere)
  }

  private constructor(candidates: Candidates) {
    const all = alternatives(candidates)
    const objects = all.filter(SchemaAST.isObjects)
    const arrays = all.filter(SchemaAST.isArrays)
    this.forms = declarationsOf(all).flatMap(formOf)
    this.describesMembers = objects.length + arrays.length > 0
    this.#candidates = candidates
    this.#fields = new Set(objects.flatMap(({ propertySignatures }) => propertySignatures.map(({ name }) => name)))
    this.#restIndex = Math.max(0, ...arrays.map(({ elements }) => elements.length))
  }

  /** The place of a member. */
  at(key: string | number): Place {
    const slot = typeof key === "number" ? Math.min(key, this.#restIndex) : this.#fields.has(key) ? key : undefined
    let place = this.#members.get(slot)
    if (place === undefined) this.#members.set(slot, (place = Place.of(...candidatesAt(this.#candidates, key))))
    return place
  }

  /** The forms of one class, and the place of their parts. A union may have several, such as two kinds of `Option`. */
  named(name: string) {
    let found = this.#named.get(name)
    if (found !== undefined) return found
    const forms = this.forms.filter((form) => form.name === name)
    found = { forms, parts: Place.of(...forms.map(({ ast }) => ast)) }
    if (forms.length > 0) this.#named.set(name, found)
    return found
  }
}
