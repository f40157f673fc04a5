/**
 * How every package takes options: a schema holds defaults, ranges and relations, a time may be any `Duration.Input`, and a wrong option is
 * refused in one sentence that names it, its value and what would be right.
 */
import { Duration, Effect, Option, Predicate, Schema, SchemaAST, SchemaIssue } from "effect"

import { problemOf, wrongOption } from "./optionProblem.ts"

export { wrongOption } from "./optionProblem.ts"

/** Gives an option a default: it may be left out in code and where options are decoded. */
export const withDefault = <S extends Schema.Top & Schema.WithoutConstructorDefault>(
  schema: S,
  value: S["Type"] & S["~type.make.in"]
) =>
  schema.pipe(
    Schema.withDecodingDefaultTypeKey(Effect.succeed(value)),
    Schema.withConstructorDefault(Effect.succeed(value))
  )

/** Units of a time that is written as an object, such as `{ seconds: 5 }`. */
const units = new Set(
  "weeks days hours minutes seconds milliseconds microseconds nanoseconds".split(" ")
) satisfies ReadonlySet<string>

/** Whether `Duration.fromInput` reads the input correctly: it treats NaN, and an object with a misspelt unit, as zero. */
const isLegible = (input: unknown): input is Duration.Input => {
  if (typeof input === "number") return !Number.isNaN(input)
  if (typeof input !== "object" || input === null || Duration.isDuration(input)) return true
  if (Array.isArray(input)) return !input.some(Number.isNaN)
  const amounts = Object.entries(input).filter(([, amount]) => amount !== undefined)
  return amounts.length > 0 && amounts.every(([unit, amount]) => units.has(unit) && Number.isFinite(amount))
}

const anyTime = Schema.declareConstructor<Duration.Duration>()(
  [],
  () => (input, ast, options) =>
    Effect.mapError(
      Effect.fromOption(isLegible(input) ? Duration.fromInput(input) : Option.none()),
      () => new SchemaIssue.InvalidType(ast, input, options)
    ),
  { expected: `a time such as "5 seconds", 5000 (ms) or { seconds: 5 }` }
)

/** A time: any `Duration.Input` in code, text such as `5 seconds` where options are decoded, a `Duration` once checked. */
export interface Time extends Schema.Bottom<
  Duration.Duration,
  string,
  never,
  never,
  SchemaAST.AST,
  Time,
  Duration.Input,
  Duration.Duration
> {}
/** A time: any `Duration.Input` in code, text such as `5 seconds` where options are decoded, a `Duration` once checked. */
export const Time = Schema.make<Time>(Schema.DurationFromString.pipe(Schema.decodeTo(anyTime)).ast)

/** A time with a default. */
export const duration = (value: Duration.Input) => withDefault(Time, Duration.fromInputUnsafe(value))

/** What a schema's filter returns when one of the options is a time of zero or less, or, unless `endless` is set, without an end. */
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

/** An option breaks a rule. It is a defect of the layer that was given the options: nothing was started, and trying again does not help. */
export class OptionInvalid extends Schema.TaggedError<OptionInvalid>()("OptionInvalid", {
  /** Whose options they are, such as `LeaseElection`. */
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

/** Options as a program passes them: each one that may be left out may also be `undefined`, as in `self: process.env.POD_NAME`. */
export type OptionsInput<S extends Schema.Top> = OrUndefined<S["~type.make.in"]>

type OrUndefined<Options> = {
  readonly [Name in keyof Options]: undefined extends Options[Name]
    ? Nested<Options[Name]> | undefined
    : Options[Name]
}

/** Only a group such as `tls`, in which every option may be left out. */
type Nested<Value> = Value extends object ? (object extends Value ? OrUndefined<Value> : Value) : Value

/** Leaves out the options that are `undefined`, also in nested ones. Entries of a record stay: a peer without a URL is a mistake. */
const withoutUnset = (ast: SchemaAST.AST, input: unknown): unknown => {
  if (!SchemaAST.isObjects(ast) || !Predicate.isObject(input)) return input
  const options = { ...input }
  for (const { name, type } of ast.propertySignatures) {
    if (input[name] === undefined) delete options[name]
    else options[name] = withoutUnset(type, input[name])
  }
  return options
}

/** The options with defaults filled in; dies with `OptionInvalid` when one breaks a rule of the schema. `undefined` means unset. */
export const checkOptions = <S extends Schema.Top>(
  of: string,
  schema: S,
  input: S["~type.make.in"] | OptionsInput<S>
): Effect.Effect<S["Type"]> =>
  schema
    .makeEffect(withoutUnset(schema.ast, input))
    .pipe(Effect.catch((issue) => Effect.die(new OptionInvalid({ of, ...problemOf(issue, input) }))))

/** The same for layers with an error of their own: fails with a `Refusal` that says in `detail` what is wrong. */
export const checked = <S extends Schema.Top, E>(
  schema: S,
  Refusal: new (reason: { readonly detail: string }) => E,
  input: S["~type.make.in"]
): Effect.Effect<S["Type"], E> =>
  Effect.mapError(
    schema.makeEffect(input),
    (issue) => new Refusal({ detail: problemOf(issue, input).detail })
  )
