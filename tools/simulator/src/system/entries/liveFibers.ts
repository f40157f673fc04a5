/** Counts the fibers of the process that loads this module. Effect keeps no list of them, so this watches them run. */
import { Effect, type Fiber } from "effect"

interface Evaluating extends Fiber.Fiber<unknown, unknown> {
  evaluate: (this: Evaluating, effect: unknown) => void
}

const suspended = new Set<Evaluating>()
const prototype = Object.getPrototypeOf(Effect.runFork(Effect.void)) as Evaluating
const { evaluate } = prototype
prototype.evaluate = function (effect) {
  evaluate.call(this, effect)
  if (this.pollUnsafe() === undefined) suspended.add(this)
  else suspended.delete(this)
}

/** How many fibers have started and not ended. */
export const liveFibers = (): number => suspended.size
