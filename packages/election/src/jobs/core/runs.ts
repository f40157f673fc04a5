/** The outcomes of one job's latest runs. */
import { holderName, nodeOf } from "../../strategies/lease/core/leaseContenderState.ts"
import { isBefore, isManual, type Tick } from "./ticks.ts"

/** How a run ended. */
export interface Ending {
  readonly outcome: "succeeded" | "failed" | "interrupted"
  /** Why it failed. */
  readonly error?: string
}

/** A run that has ended, by the `id` and `atMillis` of its tick. */
export interface Run extends Ending {
  readonly id: string
  readonly atMillis: number
  /** That of its tick. Absent in a run that an earlier release has stored. */
  readonly periodMillis?: number
  readonly endedAtMillis: number
  readonly durationMillis: number
}

/** The latest runs, oldest first, and the last one that succeeded. */
export interface Runs {
  readonly recent: ReadonlyArray<Run>
  readonly lastSuccess?: Run
}

/** Enough for a process that was cut off for a few periods to learn that its tick has run. */
const recentMax = 5

export const withRun = (runs: Runs, run: Run): Runs => ({
  ...runs,
  recent: [...runs.recent.filter(({ id }) => id !== run.id), run].slice(-recentMax),
  ...(run.outcome === "succeeded" && { lastSuccess: run })
})

/**
 * Whether one of the recent runs was for this tick. Clocks differ between processes, so times less than half a period
 * apart match.
 */
export const hasRun = ({ recent }: Runs, tick: Tick): boolean =>
  recent.some(({ atMillis, periodMillis = tick.periodMillis }) => {
    const other = { ...tick, atMillis, periodMillis }
    return !isManual(other) && !isBefore(other, tick) && !isBefore(tick, other)
  })

/** The tick with the name of its process in its id. One write then records both. */
export const signed = (tick: Tick, self: string): Tick => ({ ...tick, id: holderName(self, tick.id) })

/** The process that recorded the tick. Undefined if version 1.0 stored the tick, which then has no outcome either. */
export const signerOf = ({ id }: Tick): string | undefined => (id.includes("#") ? nodeOf(id) : undefined)

const errorLengthMax = 200

const colours = new RegExp(`${String.fromCodePoint(0x1b)}\\[[\\d;]*m`, "g")

/** As in a query, a connection string or JSON. A quoted value may have been cut short. */
const namedSecret =
  /((?:password|pwd|secret|token|api[_-]?key)(?:=|["']\s*:\s*))("(?:\\.|[^"])*"?|'(?:\\.|[^'])*'?|[^\s&]*)/gi

/**
 * The part of an error's message that may be stored: the start of its first line, without colours and without the usual
 * credentials.
 */
export const shortError = (message: string): string => {
  const [line = ""] = message.replaceAll(colours, "").trim().split("\n", 1)
  const text = line
    .slice(0, 10 * errorLengthMax)
    .replaceAll(/:\/\/\S*@/g, "://***@")
    .replaceAll(namedSecret, "$1***")
    .replaceAll(/\p{Cc}/gu, " ")
    .trimEnd()
  // Strict readers of JSON refuse half a surrogate pair.
  return (text.length > errorLengthMax ? `${text.slice(0, errorLengthMax - 1)}…` : text).toWellFormed()
}
