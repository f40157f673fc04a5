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
  if (manner === "hangs") await process.sleep(Infinity)
  if (manner === "slow") await process.sleep(process.random.between(0, 2 * givenMillis))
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
