/**
 * How a kind's schemas turn its values into those that calls copy, and back.
 *
 * A value travels in its schema's encoded form, so a `Date` or a `bigint` arrives as such at a process that has no
 * schema. But an `Option` or a `Duration` is an instance of a class in that form too, and would not survive the copy.
 * `exactForm.ts` says how a value that contains one travels.
 */
import { Exit, Predicate, Result, Schema, SchemaAST, SchemaIssue } from "effect"

import { Annotated } from "../calls/Annotated.ts"
import { describeThrown, isJson } from "../calls/values.ts"
import { compileSchema } from "./compileSchema.ts"
import { fieldInEmptyPart, hasEmptyPart } from "./emptySchemas.ts"
import { annotate, CannotTravel, restore } from "./exactForm.ts"

/** The type of a message that no schema checks. */
export interface Unchecked<A> {
  readonly _tag: "Unchecked"
  /** Only its type counts. */
  readonly type?: A
}

/** A message's schema, or only its type. */
export type MessageType<A> = Schema.Codec<A, unknown> | Unchecked<A>

/** Both functions throw if the value does not fit. */
export interface MessageCodec {
  readonly encode: (value: unknown) => Annotated
  /** Takes an `Annotated`. Any other value has no notes. */
  readonly decode: (sent: unknown) => unknown
}

export const asAnnotated = (sent: unknown): Annotated => (sent instanceof Annotated ? sent : new Annotated(sent))

/** The codec of a message without a schema. */
const unchanged: MessageCodec = { encode: (value) => new Annotated(value), decode: (sent) => asAnnotated(sent).value }

/** `options` apply to encoding and decoding, unless decoding has its own. */
export const messageCodec = (
  type: MessageType<unknown> | undefined,
  options?: SchemaAST.ParseOptions,
  decoding = options
): MessageCodec => {
  if (type === undefined || !("ast" in type)) return unchanged
  const json = Schema.toCodecJson(type)
  const encodedAst = SchemaAST.toEncoded(type.ast)
  const encode = compileSchema(SchemaAST.flip(type.ast), options)
  const decode = compileSchema(type.ast, decoding)
  const encodeJson = compileSchema(SchemaAST.flip(json.ast), options)
  const decodeJson = compileSchema(json.ast, decoding)
  return {
    encode: (value) => {
      const encoded = orThrow(encode(value))
      if (isJson(encoded)) return new Annotated(encoded, undefined, true)
      return annotate(encoded, encodedAst, () => Result.getSuccess(encodeJson(value)))
    },
    decode: (given) => {
      const sent = asAnnotated(given)
      if (sent.notes !== undefined) return orThrow(decode(restore(sent, encodedAst)))
      const decoded = decode(sent.value)
      if (Result.isSuccess(decoded)) return decoded.success
      // From a process without a schema.
      return Result.getOrElse(decodeJson(sent.value), () => orThrow(decoded))
    }
  }
}

const orThrow = (result: Result.Result<unknown, SchemaIssue.Issue>): unknown => {
  if (Result.isFailure(result)) throw new Schema.SchemaError(result.failure)
  return result.success
}

/**
 * An owner refuses a request with a field that it does not know. In a rolling deploy, it would otherwise run a new
 * caller's `dryRun` for real.
 */
export const requestCodec = (
  type: MessageType<unknown> | undefined,
  options?: SchemaAST.ParseOptions
): MessageCodec => {
  const { onExcessProperty = "error" } = options ?? {}
  const codec = messageCodec(type, options, { ...options, onExcessProperty })
  const ast = type !== undefined && "ast" in type ? SchemaAST.toEncoded(type.ast) : undefined
  if (onExcessProperty === "ignore" || ast === undefined) return codec
  // Not before the first request, because a recursive schema may be incomplete until then.
  let mustCheck: boolean | undefined
  return {
    encode: codec.encode,
    decode: (sent) => {
      mustCheck ??= hasEmptyPart(ast)
      const path = mustCheck ? fieldInEmptyPart(asAnnotated(sent).value, [ast]) : undefined
      if (path !== undefined) throw new CannotTravel({ message: `Expected no excess property at ${path}` })
      return codec.decode(sent)
    }
  }
}

/** Encodes or decodes now. `Effect.try` would add a step to the fiber, which costs as much as a small message. */
export const convert = <A, E>(
  direction: (value: unknown) => A,
  value: unknown,
  explain: (thrown: unknown) => E
): Exit.Exit<A, E> => {
  try {
    return Exit.succeed(direction(value))
  } catch (thrown) {
    return Exit.fail(explain(thrown))
  }
}

/** What a codec threw, in one line. A schema's message has the path of the wrong field in its second line. */
export const describeMismatch = (thrown: unknown): string => {
  if (thrown instanceof CannotTravel) return thrown.message
  // What a schema's `make` throws has the details in its cause.
  if (Predicate.isError(thrown) && SchemaIssue.isIssue(thrown.cause) && !Schema.isSchemaError(thrown))
    return describeMismatch(new Schema.SchemaError(thrown.cause))
  return describeThrown(Schema.isSchemaError(thrown) ? thrown.message.replaceAll(/\s*\n\s*/g, " ") : thrown)
}

export const invalidRequest = (thrown: unknown) =>
  ({ code: "invalidQuestion", detail: `the request does not fit its schema: ${describeMismatch(thrown)}` }) as const

export const invalidReply = (thrown: unknown) =>
  ({ code: "invalidAnswer", detail: `the response does not fit its schema: ${describeMismatch(thrown)}` }) as const
