/** Runs a trial from the command line. */
import { Cause, Effect, Exit, Fiber } from "effect"

/**
 * Gives the trial's result. SIGINT and SIGTERM interrupt it; after that, or a failure, it cleans up and the process
 * ends with 1.
 */
export const untilSignal = async <A>(trial: Effect.Effect<A, unknown>): Promise<A> => {
  const fiber = Effect.runFork(trial)
  for (const signal of ["SIGINT", "SIGTERM"] as const)
    process.once(signal, () => Effect.runFork(Fiber.interrupt(fiber)))
  const exit = await Effect.runPromise(Fiber.await(fiber))
  if (Exit.isSuccess(exit)) return exit.value
  console.error(Cause.hasInterruptsOnly(exit.cause) ? "interrupted" : Cause.pretty(exit.cause))
  // Timers of a step that was cut short would keep the process.
  return process.exit(1)
}
