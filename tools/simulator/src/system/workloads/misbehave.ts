/** The ways in which a user's callback ends. */
import type { Process } from "../world/Process.ts"

/** What a callback throws on purpose. */
export class UserError extends Error {}

/** How a callback ends: at once, within or after the time that it is given, with an error, or never. */
export type Manner = "prompt" | "slow" | "throws" | "hangs"

/** Draws a manner. After the storm every callback is prompt. */
export const drawManner = ({ random, world }: Process, badShare: number): Manner =>
  world.isStormy && random.chance(badShare) ? random.pick(["slow", "slow", "throws", "hangs"]) : "prompt"

/** Ends in this manner. A slow end takes up to twice `givenMillis`. */
export const endAs = async (manner: Manner, process: Process, givenMillis: number): Promise<void> => {
  if (manner === "throws") throw new UserError("the user's code fails")
  if (manner === "prompt") return
  await linger(process, process.sleep(manner === "hangs" ? Infinity : process.random.between(0, 2 * givenMillis)))
}

/** Marks a wait of the user's code that ignores its signal. The product may keep a fiber for it after a stop. */
export const linger = <A>(process: Process, promise: Promise<A>): Promise<A> => {
  process.lingering++
  return promise.finally(() => process.lingering--)
}

/** Whether `check()` returns. */
export const passes = (check: () => void): boolean => {
  try {
    check()
    return true
  } catch {
    return false
  }
}

/** A signal that SIGTERM aborts. */
export const untilSigterm = ({ events }: Process): AbortSignal => {
  const controller = new AbortController()
  events.once("SIGTERM", () => controller.abort())
  return controller.signal
}
