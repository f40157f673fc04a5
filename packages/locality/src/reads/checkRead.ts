/** Checks what a program asks of a read or a cache. Plain JavaScript has no compiler to do that. */
import { type ReadDemand, stalenessMillisOf } from "@coterie/election"
import { OptionInvalid, unknownAmong } from "@coterie/membership/internal/options"
import { Effect } from "effect"

import { ReadFailed } from "./ReadFailed.ts"

/** Options of one read: the third argument of `reads.run`. */
export interface ReadOptions {
  /** The position of a write that the read must see: rqlite's `raft_index`, or etcd's `header.revision`. */
  readonly after?: number | string | bigint | undefined
}

/** How fresh and how large a cache is. */
export interface CacheLimits {
  /** The maximum age of a value, in seconds. */
  readonly level: `bounded_staleness:${number}`
  /** Maximum number of entries. The least recently used goes first. Default 10,000. */
  readonly max?: number | undefined
  /** Reads the value of one key. */
  readonly load: unknown
}

/** The level in ms and the position as a number. */
export const checkRead = (
  level: unknown,
  options: ReadOptions | undefined
): Effect.Effect<Omit<ReadDemand, "askedAtMillis">, ReadFailed> => {
  const stalenessMillis = stalenessMillisOf(level)
  if (typeof stalenessMillis === "string") return invalid(stalenessMillis)
  const unknown = unknownOption(options, ["after"])
  if (unknown !== undefined) return invalid(unknown)
  const after = options?.after
  if (after === undefined) return Effect.succeed({ stalenessMillis })
  if (/^\d{1,15}$/.test(String(after))) return Effect.succeed({ stalenessMillis, after: Number(after) })
  return invalid(
    `after must be the raft_index or header.revision of a write, a whole number, not ${JSON.stringify(String(after).slice(0, 60))}`
  )
}

/** The level in ms and the size; dies with `OptionInvalid`. */
export const checkCache = (
  options: CacheLimits
): Effect.Effect<{ readonly stalenessMillis: number; readonly max: number }> => {
  const { level, load, max = 10_000 } = options
  const unknown = unknownOption(options, ["level", "max", "load"])
  if (unknown !== undefined) return refuse("", unknown)
  const stalenessMillis = stalenessMillisOf(level)
  if (typeof stalenessMillis === "string" || stalenessMillis === 0 || stalenessMillis === Infinity) {
    return refuse(
      "level",
      `level must be "bounded_staleness:<seconds>" with seconds above 0, such as "bounded_staleness:5", not ${JSON.stringify(level)}`
    )
  }
  if (!Number.isSafeInteger(max) || max < 1) return refuse("max", `max must be a whole number from 1, not ${max}`)
  if (typeof load !== "function") return refuse("load", "load must be a function that reads one key")
  return Effect.succeed({ stalenessMillis, max })
}

/** A sentence if the options have a key that is not known. Ignoring a misspelt `after` would weaken the read. */
const unknownOption = (options: unknown, known: ReadonlyArray<string>): string | undefined => {
  const isObject = options === undefined || (typeof options === "object" && options !== null)
  return isObject ? unknownAmong(known, options)?.detail : `the options must be an object, { ${known.join(", ")} }`
}

const refuse = (option: string, detail: string) => Effect.die(new OptionInvalid({ of: "reads.cache", option, detail }))

const invalid = (detail: string) => Effect.fail(new ReadFailed({ code: "invalid", detail }))
