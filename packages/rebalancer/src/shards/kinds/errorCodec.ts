/**
 * How a kind tells its declared errors from defects and from the failures of a handler's own calls.
 *
 * Their shapes cannot tell: a `TypeError` fits an error that has only a `message`. So the owner decides, and says so in
 * the error's notes. They are `false` for anything undeclared, and the encoded error otherwise. An owner without a kind
 * sends no notes. Only its errors are recognised by their shape.
 */
import { Cause, Predicate, Result, Schema, SchemaAST } from "effect"

import { Annotated } from "../calls/Annotated.ts"
import { DeclaredError, UnsendableAnswer } from "../calls/handlers.ts"
import { describeThrown, encodeValue } from "../calls/values.ts"
import { ShardCallFailed } from "../model/ShardCallFailed.ts"
import { ShardReadFailed } from "../model/ShardRead.ts"
import { describeMismatch, messageCodec } from "./messageCodec.ts"
import { declarationsOf } from "./Place.ts"

export interface ErrorCodec {
  /** What the owner's `Handler` fails with when the user's has ended with this cause. */
  readonly encode: (cause: Cause.Cause<unknown>) => unknown
  /** What the caller fails with: the declared error, or the failure itself. */
  readonly decode: (failure: ShardCallFailed) => unknown
}

/** Anything else that a handler ends with. It has a name and a message for the handler's span. */
class Undeclared extends Annotated {
  readonly name: string
  readonly message: string
  readonly isDefect: boolean

  constructor(thrown: unknown, isDefect: boolean) {
    super(thrown, false)
    this.name = Predicate.isError(thrown) ? thrown.name : "Error"
    this.message = Predicate.isError(thrown) ? thrown.message : describeThrown(thrown)
    this.isDefect = isDefect
  }
}

/** Whether a handler has ended in a way that its type does not allow. An interruption never reaches `encode`. */
export const isDefect = (encoded: unknown): boolean =>
  encoded instanceof Undeclared
    ? encoded.isDefect
    : !(encoded instanceof DeclaredError || encoded instanceof UnsendableAnswer)

export const errorCodec = (
  schema: Schema.Codec<unknown, unknown> = Schema.Never,
  options?: SchemaAST.ParseOptions
): ErrorCodec => {
  const codec = messageCodec(schema, options)
  const decode = (sent: unknown) => Result.try(() => codec.decode(sent))
  const isDeclared = declaredBy(schema)

  return {
    encode: (cause) => {
      // A defect counts also if it came after an error, as that of a finalizer does.
      const defect = Cause.findDefect(cause)
      const thrown = Result.getOrElse(defect, () => Cause.squash(cause))
      if (Result.isSuccess(defect) || !Cause.hasFails(cause)) return new Undeclared(thrown, true)
      if (!isDeclared(thrown)) return new Undeclared(thrown, !isPassedOn(thrown))
      try {
        const sent = codec.encode(thrown)
        // Throws if it is too large.
        encodeValue(sent)
        return new DeclaredError({ error: new Annotated(asThrown(thrown, sent.value), [sent.value, sent.notes]) })
      } catch (mismatch) {
        return new UnsendableAnswer({ detail: describeMismatch(mismatch) })
      }
    },
    decode: (failure) => {
      if (!(failure.error instanceof Annotated)) return failure
      const { notes, value: error } = failure.error
      const { detail, key, name, reason, shard } = failure
      const undeclared = () => new ShardCallFailed({ name, key, shard, reason, code: "handlerFailed", detail, error })
      if (notes === false) return undeclared()
      return Result.getOrElse(decode(Array.isArray(notes) ? new Annotated(notes[0], notes[1]) : error), undeclared)
    }
  }
}

/** The failure of a handler's own call or read is declared only if the schema names its class. */
const declaredBy = (schema: Schema.Codec<unknown, unknown>): ((error: unknown) => boolean) => {
  const fits = Schema.is(schema)
  const isNamed = (error: unknown) =>
    declarationsOf([SchemaAST.toType(schema.ast)]).some((ast) => Schema.is(Schema.make(ast))(error))
  return (error) => (isPassedOn(error) ? isNamed(error) : fits(error))
}

const isPassedOn = (error: unknown): boolean => error instanceof ShardCallFailed || error instanceof ShardReadFailed

/** An error stays an `Error` with its name, message and stack, for callers that have no schema. */
const asThrown = (error: unknown, encoded: unknown): unknown =>
  Predicate.isError(error) && Predicate.isObject(encoded)
    ? Object.assign(new Error(error.message), { name: error.name, stack: error.stack }, encoded)
    : encoded
