/**
 * How every package takes options: a schema holds defaults, ranges and relations, a time may be any `TimeInput`, and an
 * invalid option is refused in one sentence that names it, its value and what would be right.
 */
import { Duration, Effect, Option, Predicate, Schema, SchemaAST, SchemaGetter, SchemaIssue } from "effect"

import { unknownAmong, type UnknownOption } from "./core/unknownAmong.ts"
import { problemOf, wrongOption } from "./optionProblem.ts"
import { readTime, type TimeInput } from "./readTime.ts"

export { unknownAmong, type UnknownOption } from "./core/unknownAmong.ts"
export { wrongOption } from "./optionProblem.ts"
export { readTime, type TimeInput } from "./readTime.ts"

/** Gives an option a default: it may be left out in code and where options are decoded. */
export const withDefault = <S extends Schema.Top & Schema.WithoutConstructorDefault>(
  schema: S,
  value: S["Type"] & S["~type.make.in"]
) =>
  schema.pipe(
    Schema.withDecodingDefaultTypeKey(Effect.succeed(value)),
    Schema.withConstructorDefault(Effect.succeed(value))
  )

const anyTime = Schema.declareConstructor<Duration.Duration>()(
  [],
  () => (input, ast, options) =>
    Effect.mapError(Effect.fromOption(readTime(input)), () => new SchemaIssue.InvalidType(ast, input, options)),
  { expected: `a time such as "5 seconds", 5000 (ms) or { seconds: 5 }` }
)

/** Effect's own codec knows only the long form, so it gets a short one spelled out. */
const timeText = Schema.String.pipe(
  Schema.decodeTo(Schema.DurationFromString, {
    decode: SchemaGetter.transform((text) => String(Option.getOrElse(readTime(text), () => text))),
    encode: SchemaGetter.passthrough()
  })
)

/**
 * A time: any `TimeInput` in code, text such as `5s` or `5 seconds` where options are decoded, a `Duration` once
 * checked.
 */
export interface Time extends Schema.Bottom<
  Duration.Duration,
  string,
  never,
  never,
  SchemaAST.AST,
  Time,
  TimeInput,
  Duration.Duration
> {}
/**
 * A time: any `TimeInput` in code, text such as `5s` or `5 seconds` where options are decoded, a `Duration` once
 * checked.
 */
export const Time = Schema.make<Time>(timeText.pipe(Schema.decodeTo(anyTime)).ast)

/** A time with a default. */
export const duration = (value: Duration.Input) => withDefault(Time, Duration.fromInputUnsafe(value))

/** What a schema's filter returns if one of the options is a time of zero or less, or is infinite without `endless`. */
export const timeProblem = (
  options: Readonly<Record<string, unknown>>,
  { endless = false }: { readonly endless?: boolean } = {}
): ReturnType<typeof wrongOption> | undefined => {
  const found = Object.entries(options).find(
    ([, value]) =>
      Duration.isDuration(value) &&
      !(Duration.isGreaterThan(value, Duration.zero) && (endless || Duration.isFinite(value)))
  )
  return found === undefined
    ? undefined
    : wrongOption(options, found[0], `must be more than zero${endless ? "" : ", and finite"}`)
}

/**
 * An option is invalid. This is a defect of the layer that received it: nothing was started, and retrying does not
 * help.
 */
export class OptionInvalid extends Schema.TaggedError<OptionInvalid>()("OptionInvalid", {
  /** What the options belong to, such as `LeaseElection`. */
  of: Schema.String,
  /** Which option, such as `ttl` or `groups[0].url`; empty when the combination is wrong. */
  option: Schema.String,
  /** What is wrong, the value, and what would be right. */
  detail: Schema.String
}) {
  override get message(): string {
    return `${this.of}: ${this.detail}`
  }
}

/**
 * Options as a program passes them: each one that may be left out may also be `undefined`, as in `self:
 * process.env.POD_NAME`.
 */
export type OptionsInput<S extends Schema.Top> = OrUndefined<S["~type.make.in"]>

type OrUndefined<Options> = {
  readonly [Name in keyof Options]: undefined extends Options[Name] ? Nested<Options[Name]> | undefined : Options[Name]
}

/** Only a group such as `tls`, in which every option may be left out. */
type Nested<Value> = Value extends object ? (object extends Value ? OrUndefined<Value> : Value) : Value

/**
 * Leaves out the options that are `undefined`, also in nested ones. Entries of a record stay: a peer without a URL is a
 * mistake.
 */
const withoutUnset = (ast: SchemaAST.AST, input: unknown): unknown => {
  if (!SchemaAST.isObjects(ast) || !Predicate.isObject(input)) return input
  const options = { ...input }
  for (const { name, type } of ast.propertySignatures) {
    if (input[name] === undefined) delete options[name]
    else options[name] = withoutUnset(type, input[name])
  }
  return options
}

const decode = <S extends Schema.Top>(schema: S, input: unknown, others: ReadonlyArray<string>) => {
  const unknown = unknownIn(schema.ast, input, others)
  return unknown === undefined
    ? Effect.mapError(schema.makeEffect(withoutUnset(schema.ast, input)), (issue) => problemOf(issue, input))
    : Effect.fail(unknown)
}

/**
 * The options with defaults filled in; dies with `OptionInvalid` when one is unknown, or breaks a rule of the schema.
 * `undefined` means unset. `others` are the options that the schema does not describe.
 */
export const checkOptions = <S extends Schema.Top>(
  of: string,
  schema: S,
  input: S["~type.make.in"] | OptionsInput<S>,
  others: ReadonlyArray<string> = []
): Effect.Effect<S["Type"]> =>
  decode(schema, input, others).pipe(Effect.catch((problem) => Effect.die(new OptionInvalid({ of, ...problem }))))

/** Checks options for a layer that has its own error. Fails with a `Refusal` whose `detail` says what is wrong. */
export const checked = <S extends Schema.Top, E>(
  schema: S,
  Refusal: new (reason: { readonly detail: string }) => E,
  input: S["~type.make.in"]
): Effect.Effect<S["Type"], E> => Effect.mapError(decode(schema, input, []), ({ detail }) => new Refusal({ detail }))

/** Dies with `OptionInvalid` if an option is not among `known`. It is for options that have no schema. */
export const refuseUnknown = (
  of: string,
  known: ReadonlyArray<string>,
  input: unknown,
  prefix?: string
): Effect.Effect<void> => {
  const problem = unknownAmong(known, input, prefix)
  return problem === undefined ? Effect.void : Effect.die(new OptionInvalid({ of, ...problem }))
}

/** As `refuseUnknown`, for a function that returns no effect: it throws. */
export const assertKnown = (of: string, known: ReadonlyArray<string>, input: unknown, prefix?: string): void => {
  const problem = unknownAmong(known, input, prefix)
  if (problem !== undefined) throw new OptionInvalid({ of, ...problem })
}

/** Dies with `OptionInvalid` unless the port is unset, a whole number, or its digits. The system judges the range. */
export const checkPort = (of: string, port: number | string | undefined): Effect.Effect<void> =>
  port === undefined || /^-?\d+$/.test(String(port))
    ? Effect.void
    : Effect.die(
        new OptionInvalid({
          of,
          option: "port",
          detail: wrongOption({ port }, "port", "must be a whole number from 0 to 65535").issue
        })
      )

/** The first option that neither the schema nor `others` has, also in nested groups such as `tls`. */
const unknownIn = (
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
