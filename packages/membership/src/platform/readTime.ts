/** The ways to write a time. The libraries, the command line and the configuration all read them here. */
import { Duration, Option, Predicate } from "effect"

const unitMillis = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const

/**
 * A time as users write it: `"5s"`, `"5 seconds"`, `{ seconds: 5 }`, a number of milliseconds, a `Duration` or a
 * `Temporal.Duration`.
 */
export type TimeInput = Duration.Input | `${number}${keyof typeof unitMillis}`

/** Parses a time. None if the input is not a `TimeInput`. */
export const readTime = (input: unknown): Option.Option<Duration.Duration> => {
  const [, amount, unit] = (typeof input === "string" ? /^(\d+(?:\.\d+)?)([a-z]+)$/.exec(input) : null) ?? []
  const millis = Object.entries(unitMillis).find(([name]) => name === unit)?.[1]
  if (millis !== undefined) return Option.some(Duration.millis(Number(amount) * millis))
  return isLegible(input) ? Duration.fromInput(input) : Option.none()
}

/** Units of a time that is written as an object, such as `{ seconds: 5 }`. */
const units = "weeks days hours minutes seconds milliseconds microseconds nanoseconds".split(" ")

/** A `Temporal.Duration` has these too. They have no fixed length, and Effect ignores them. */
const calendarUnits = ["years", "months"]

/** Whether `Duration.fromInput` reads the input correctly: it treats NaN, and a unit that it does not know, as zero. */
const isLegible = (input: unknown): input is Duration.Input => {
  if (typeof input === "number") return !Number.isNaN(input)
  if (Array.isArray(input)) return !input.some(Number.isNaN)
  if (!Predicate.isObject(input) || Duration.isDuration(input)) return true
  // By name, because the units of a `Temporal.Duration` are getters of its prototype.
  const amounts = units.map((unit) => input[unit]).filter(Predicate.isNotUndefined)
  const others = [...calendarUnits, ...Object.keys(input)].filter((name) => !units.includes(name))
  return (
    amounts.length > 0 &&
    amounts.every((amount) => typeof amount === "number" && !Number.isNaN(amount)) &&
    others.every((name) => input[name] === undefined || (input[name] === 0 && calendarUnits.includes(name)))
  )
}
