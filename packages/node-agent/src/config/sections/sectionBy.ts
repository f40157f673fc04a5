/** Sections whose keys depend on one of them: those of an engine on its `kind`, those of membership on its `mode`. */
import { Effect, Predicate, Schema, SchemaParser } from "effect"

import { section } from "../configValues.ts"

type Fields = Schema.Struct.Fields
type Cases = Readonly<Record<string, Fields>>

type KeyOf<Union> = Union extends unknown ? keyof Union : never
type ValueOf<Union, Key> = Union extends unknown ? (Key extends keyof Union ? Union[Key] : never) : never

type TypeOf<All extends Cases> = { [Name in keyof All]: Schema.Struct.Type<All[Name]> }[keyof All]
type EncodedOf<All extends Cases> = { [Name in keyof All]: Schema.Struct.Encoded<All[Name]> }[keyof All]

/**
 * A case as code sees it: every key can be read and replaced without checking the tag, and those of other cases are
 * undefined.
 */
type Readable<Case, All> = { readonly [Key in keyof Case]: Exclude<ValueOf<All, Key>, undefined> } & {
  readonly [Key in Exclude<KeyOf<All>, keyof Case>]?: Exclude<ValueOf<All, Key>, undefined>
}

/** A section as code reads it. */
export type Decoded<Tag extends string, Shared extends Fields, All extends Cases> = {
  [Name in keyof All]: { readonly [Key in Tag]: Name } & Schema.Struct.Type<Shared> &
    Readable<Schema.Struct.Type<All[Name]>, TypeOf<All>>
}[keyof All]

/**
 * Code may write any key: whether the section takes it is checked when it is decoded. Keep this one alias: of a further
 * intersection, tsc writes out declarations that it then rejects.
 */
export type Written<
  Tag extends string,
  Shared extends Fields,
  All extends Cases,
  Untagged
> = Schema.Struct.Encoded<Shared> & {
  readonly [Key in KeyOf<EncodedOf<All>>]?: ValueOf<EncodedOf<All>, Key>
} & ([Untagged] extends [never] ? { readonly [Key in Tag]: keyof All } : { readonly [Key in Tag]?: keyof All })

interface SectionBy<Tag extends string, Shared extends Fields, All extends Cases, Untagged> {
  /** The key that all depends on. */
  readonly tag: Tag
  readonly description: string
  /** The keys of all cases. */
  readonly shared: Shared
  /** The further keys of each case, by the value of the tag. */
  readonly cases: All
  /** The case of a section that lacks the tag; where there is none, the tag is required. */
  readonly untagged?: (written: unknown) => Untagged | undefined
  /** Says that the tag is required, and when. */
  readonly missing?: string
  /** How the message about a wrong tag lists a case. Default: by its name. */
  readonly label?: (name: string) => string
}

/**
 * A section whose keys depend on one of them.
 *
 * A `Schema.Union` says of a tag that is wrong or left out only that nothing fits.
 */
export const sectionBy = <
  const Tag extends string,
  const Shared extends Fields,
  const All extends Cases,
  Untagged extends keyof All = never
>({
  cases,
  description,
  label = (name) => name,
  missing,
  shared,
  tag,
  untagged
}: SectionBy<Tag, Shared, All, Untagged>): Schema.Codec<
  Decoded<Tag, Shared, All>,
  Written<Tag, Shared, All, Untagged>
> => {
  const names = Object.keys(cases)
  const messageMissingKey = missing ?? `is required: one of ${names.join(", ")}`
  const keys = [...new Set(Object.values(cases).flatMap((fields) => Object.keys(fields)))]
  const refused = (key: string, name: string) => {
    const takers = names.filter((other) => cases[other]?.[key] !== undefined)
    const message = `is only for ${tag}: ${takers.join(", ")}; the ${tag} here is ${name}`
    return Schema.optionalKey(Schema.Never.annotate({ message }))
  }
  const fieldsOf = (name: string): Fields => ({
    [tag]: Schema.Literal(name).pipe(Schema.withDecodingDefaultKey(Effect.succeed(name))),
    ...shared,
    ...Object.fromEntries(keys.map((key) => [key, cases[name]?.[key] ?? refused(key, name)]))
  })
  /** For a section with an invalid tag, whose other values cannot be checked. */
  const unknown: Fields = {
    [tag]: Schema.Literals(names)
      .annotate({ message: `expected one of ${names.map(label).join(", ")}` })
      .pipe(Schema.annotateKey({ description, messageMissingKey })),
    ...shared,
    ...Object.fromEntries(keys.map((key) => [key, Schema.optionalKey(Schema.Unknown)]))
  }
  const codec = (fields: Fields) => Schema.make<Schema.Codec<object>>(section(fields).ast)
  const { ast } = Schema.declareConstructor<object>()(
    // `infersTag` is for the JSON Schema: whether a section with other keys may leave the tag out.
    [
      codec(unknown).annotate({ infersTag: untagged?.({ other: true }) !== undefined }),
      ...names.map((name) => codec(fieldsOf(name)))
    ],
    (codecs) => (written, _, options) => {
      const name = (Predicate.hasProperty(written, tag) ? written[tag] : undefined) ?? untagged?.(written)
      const chosen = codecs[names.findIndex((known) => known === name) + 1] ?? codecs[0]
      return SchemaParser.decodeUnknownEffect(chosen)(written, options)
    }
  )
  return Schema.make(ast)
}
