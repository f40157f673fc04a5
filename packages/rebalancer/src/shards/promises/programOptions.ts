/**
 * The options of `runShards` and `testShards` that hold the program's own objects, and checks for callers that have no
 * compiler.
 */
import { checkOptions, OptionInvalid, type OptionsInput } from "@coterie/membership/internal/options"
import { checkLogger, type LoggerOption } from "@coterie/membership/internal/programLogger"
import { Effect, Predicate, type Schema } from "effect"
import type { StandardSchemaV1 } from "effect/StandardSchema"

import { checkState } from "../standbys/checkState.ts"
import { isStateOptions } from "./promiseState.ts"

/** How questions are checked, and where log lines go. */
export interface ProgramOptions<Question, Asked> extends LoggerOption {
  /** A Standard Schema, such as Zod's, that checks each question at its owner. The handler gets its output. */
  readonly schema?: StandardSchemaV1<Asked, Question> | undefined
}

/** An option that no schema describes: whether a value fits, and what would. */
export type ObjectOption = readonly [fits: (value: unknown) => boolean, expected: string]

const programOptions: Readonly<Record<string, ObjectOption>> = {
  state: [isStateOptions, "an object with the functions open and catchUp, and optionally fence, read and close"],
  types: [Predicate.isObject, "an object, of which only the type counts"],
  run: [Predicate.isFunction, "a function"],
  schema: [
    (value) => Predicate.hasProperty(value, "~standard"),
    "a Standard Schema; convert a schema of Effect with Schema.toStandardSchemaV1"
  ]
}

/** Checks all options, and returns those of the schema with their defaults. Throws `OptionInvalid`. */
export const checkProgramOptions = <S extends Schema.Top>(
  of: string,
  schema: S,
  input: OptionsInput<S> & LoggerOption,
  others: Readonly<Record<string, ObjectOption>> = {}
): S["Type"] => {
  Effect.runSync(checkState(of, Reflect.get(input, "state"), ["close"]))
  const objects = { ...programOptions, ...others }
  for (const [option, value] of Object.entries(input)) {
    const [fits, expected] = objects[option] ?? []
    if (value !== undefined && fits?.(value) === false)
      throw new OptionInvalid({ of, option, detail: `${option} must be ${expected}` })
  }
  checkLogger(of, input.logger)
  return Effect.runSync(checkOptions(of, schema, input, [...Object.keys(objects), "logger"]))
}
