/** The words of an error of `ioredis`, for the store and for the rebalancer's engines. */
import { hidePasswords } from "../engine/core/hidePasswords.ts"

/** Replies that callers parse. They repeat nothing, but a weak password may be one of their words. */
const fixedReply = /^((ASK|MOVED) \d+ \S+|ERR This instance has cluster support disabled)$/

/** What the server or the connection said, without the password. */
export const describeRedisError = (cause: unknown, password = ""): string => {
  // A name with several addresses fails with an error for each.
  const first: unknown = cause instanceof AggregateError ? cause.errors[0] : cause
  const said = first instanceof Error ? first.message : String(first)
  if (fixedReply.test(said)) return said
  // A server repeats the arguments of a command that it does not know, and may cut them short. Those of `AUTH` or `MIGRATE` are a password or keys.
  return hidePasswords(said.replace(/, with args beginning with:.*/s, ""), [password])
}
