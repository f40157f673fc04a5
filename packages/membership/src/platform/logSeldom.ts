/** Keeps a fault that lasts from filling the log. */
import { Effect, References } from "effect"

import { monotonicMillis } from "./monotonicMillis.ts"

const againMillis = 300_000

/** When each fault was last logged, by the loggers that got the line. */
const loggedAtMillis = new WeakMap<object, Map<string, number>>()

/**
 * Runs a logging effect at the first occurrence of a fault, and then at most every five minutes. `fault` names it, from
 * a bounded set of names.
 */
export const logSeldom =
  (fault: string) =>
  (line: Effect.Effect<void>): Effect.Effect<void> =>
    Effect.gen(function* () {
      const loggers = yield* References.CurrentLoggers
      const logged = loggedAtMillis.get(loggers) ?? new Map<string, number>()
      loggedAtMillis.set(loggers, logged)
      const nowMillis = yield* monotonicMillis
      for (const [name, atMillis] of logged) if (Math.abs(nowMillis - atMillis) >= againMillis) logged.delete(name)
      if (logged.has(fault)) return
      logged.set(fault, nowMillis)
      yield* line
    })
