/** Calls of the operating system whose failure is a sentence. */
import { Effect, Predicate } from "effect"

export const messageOf = (cause: unknown): string =>
  String(Predicate.hasProperty(cause, "message") ? cause.message : cause)

/** `what` completes "cannot ...". */
export const attempt = <A>(what: string, run: (signal: AbortSignal) => Promise<A>): Effect.Effect<A, string> =>
  Effect.tryPromise({
    try: run,
    catch: (cause) => `cannot ${what}: ${messageOf(cause)}`
  })

/** The code of a system error, such as ENOENT. */
export const codeOf = (cause: unknown): string => (Predicate.hasProperty(cause, "code") ? String(cause.code) : "")

/** For `catch`: a missing file gives `fallback`, and any other error stays one. */
export const ifMissing =
  <A>(fallback: A) =>
  (cause: unknown): A => {
    if (codeOf(cause) === "ENOENT") return fallback
    throw cause
  }
