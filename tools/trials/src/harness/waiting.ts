/** The ways to wait for real processes. In each, a look that throws counts as "not yet". */
import { type NotYet, PollTimeout, pollUntil } from "@coterie/tools-engines"
import { Effect, Schema } from "effect"

type Condition = () => boolean | Promise<boolean>

/** Only for what hangs: a busy machine may take many times as long as an idle one. */
const patienceMillis = 300_000

/** Throws unless the condition holds. Inside `retry`, that asks for another attempt. */
export const demand = (condition: boolean, otherwise: string): void => {
  if (!condition) throw new Error(otherwise)
}

/** Tries until the attempt resolves, and returns its result. Rejects with the last error when the time is up. */
export const retry = async <A>(attempt: () => Promise<A>, timeoutMillis: number = 60_000): Promise<A> => {
  let result: A | undefined
  await pollUntil(async () => void (result = await attempt()), { timeoutMillis, intervalMillis: 250 })
  return result as A
}

/** Tries until the attempt resolves. Returns the last error if it does not in this time. */
export const failureOf = (attempt: () => Promise<unknown>, timeoutMillis: number): Promise<string | undefined> =>
  retry(attempt, timeoutMillis).then(
    () => undefined,
    (error: Error) => error.message
  )

/** Whether the condition came true in time. */
export const holdsWithin = (timeoutMillis: number, holds: Condition): Promise<boolean> =>
  pollUntil(async () => ((await holds()) ? undefined : "not yet"), { timeoutMillis, intervalMillis: 100 }).then(
    () => true,
    () => false
  )

/** Rejects after five minutes, and then names what was awaited. */
export const until = (awaited: string, holds: Condition, signal?: AbortSignal): Promise<void> =>
  pollUntil(async () => ((await holds()) ? undefined : awaited), {
    timeoutMillis: patienceMillis,
    ...(signal && { signal })
  })

/** `until` as an effect, for which the timeout is a defect. */
export const waitUntil = (awaited: string, holds: Condition): Effect.Effect<void> =>
  Effect.promise((signal) => until(awaited, holds, signal))

/** The cluster did not get somewhere in time, so the run cannot go on. */
export class Stuck extends Schema.TaggedError<Stuck>()("Stuck", { message: Schema.String }) {}

/** Polls until `missing` returns undefined. Its last reason becomes the message. */
export const waitFor = (
  missing: () => Promise<NotYet> | NotYet,
  timeoutMillis: number = 60_000
): Effect.Effect<void, Stuck> =>
  Effect.tryPromise({
    try: (signal) => pollUntil(missing, { timeoutMillis, intervalMillis: 100, signal }),
    catch: (cause) => new Stuck({ message: cause instanceof PollTimeout ? cause.message : String(cause) })
  })
