/** Makes errors of `ioredis` safe to show. */
import { hidePasswords } from "../../engines/core/hidePasswords.ts"

/** Replies that callers parse. They repeat nothing, but a weak password may be one of their words. */
const fixedReply = /^((ASK|MOVED) \d+ \S+|ERR This instance has cluster support disabled)$/

/**
 * Returns the message of an error of `ioredis`, without the password and without arguments that the server has
 * repeated.
 */
export const describeRedisError = (cause: unknown, password = ""): string => {
  // A name with several addresses fails with an error for each.
  const first: unknown = cause instanceof AggregateError ? cause.errors[0] : cause
  const said = first instanceof Error ? first.message : String(first)
  if (fixedReply.test(said)) return said
  // A server repeats the arguments of a command that it does not know, and may cut them short. Those of `AUTH` or `MIGRATE` are a password or keys.
  return hidePasswords(said.replace(/, with args beginning with:.*/s, ""), [password])
}
