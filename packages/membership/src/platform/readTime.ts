/** The ways to write a time. The libraries, the command line and the configuration all read them here. */
import { Duration, Option } from "effect"

const unitMillis = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const

/** A time as users write it: `"5s"`, `"5 seconds"`, `{ seconds: 5 }`, a number of milliseconds or a `Duration`. */
export type TimeInput = Duration.Input | `${number}${keyof typeof unitMillis}`

/** Parses a time. None if the input is not a `TimeInput`. */
export const readTime = (input: unknown): Option.Option<Duration.Duration> => {
  const [, amount, unit] = (typeof input === "string" ? /^(\d+(?:\.\d+)?)([a-z]+)$/.exec(input) : null) ?? []
  const millis = Object.entries(unitMillis).find(([name]) => name === unit)?.[1]
  if (millis !== undefined) return Option.some(Duration.millis(Number(amount) * millis))
  return isLegible(input) ? Duration.fromInput(input) : Option.none()
}

/** Units of a time that is written as an object, such as `{ seconds: 5 }`. */
const units = new Set(
  "weeks days hours minutes seconds milliseconds microseconds nanoseconds".split(" ")
) satisfies ReadonlySet<string>

/** Whether `Duration.fromInput` reads the input correctly: it treats NaN, and an object with a misspelt unit, as zero. */
const isLegible = (input: unknown): input is Duration.Input => {
  if (typeof input === "number") return !Number.isNaN(input)
  if (typeof input !== "object" || input === null || Duration.isDuration(input)) return true
  if (Array.isArray(input)) return !input.some(Number.isNaN)
  const amounts = Object.entries(input).filter(([, amount]) => amount !== undefined)
  return amounts.length > 0 && amounts.every(([unit, amount]) => units.has(unit) && Number.isFinite(amount))
}
