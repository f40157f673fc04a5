/**
 * Keeps the answers that are on the screen fresh. Nothing is asked for a view that is closed, or while the tab is
 * hidden.
 */
import { type Signal, signal } from "@preact/signals"
import { useEffect } from "preact/hooks"

import { askForText, type Failure, failureOf, parse } from "./ask.ts"
import { elapsed } from "./clock.ts"

/** What is known of one path. */
export interface Reading<Answer> {
  /**
   * The latest answer. It stays when later requests fail, unless they say that there is no such thing or that we may
   * not see it.
   */
  readonly data?: Answer
  /** When it came, by `elapsed`. */
  readonly atMs?: number
  /** From then on the answer is overdue. */
  readonly staleAtMs?: number
  /** Why the latest request failed. */
  readonly failure?: Failure
}

interface Source {
  readonly path: string
  readonly everyMs: number
  readonly reading: Signal<Reading<unknown>>
  users: number
  isAsking: boolean
  /** Something happened since the latest request began. */
  isOutdated: boolean
  endedMs: number
  /** A large answer costs the server more, so it is asked for less often. */
  restMs: number
}

const sources = new Map<string, Source>()

/** Answers that no view shows any more are kept up to this number, so that going back to a view shows it at once. */
const sourcesMax = 64

/** Events cause at most one request for a path in this time. */
const gapMinMs = 1000

/** How long an answer may take before the earlier one counts as old. */
const graceMs = 5000

const refresh = async (source: Source): Promise<void> => {
  Object.assign(source, { isAsking: true, isOutdated: false })
  try {
    const text = await askForText(source.path)
    const atMs = elapsed()
    source.restMs = Math.min(text.length / 50, 30_000)
    const staleAtMs = atMs + source.everyMs + source.restMs + graceMs
    source.reading.value = { data: parse(text), atMs, staleAtMs }
  } catch (error) {
    const failure = failureOf(error)
    source.restMs = failure.status === 404 ? 10_000 : 0
    const isGone = [401, 403, 404].includes(failure.status)
    source.reading.value = isGone ? { failure } : { ...source.reading.peek(), failure }
  }
  Object.assign(source, { isAsking: false, endedMs: elapsed() })
}

const refreshWhatIsDue = (): void => {
  if (document.hidden) return
  for (const source of sources.values()) {
    const pauseMs = (source.isOutdated ? gapMinMs : source.everyMs) + source.restMs
    if (source.users > 0 && !source.isAsking && elapsed() - source.endedMs >= pauseMs) void refresh(source)
  }
}

setInterval(refreshWhatIsDue, 250)
document.addEventListener("visibilitychange", refreshWhatIsDue)

/** Something happened in the cluster: reads everything again soon. */
export const outdate = (): void => {
  for (const source of sources.values()) source.isOutdated = true
}

/** The user changed something: reads everything again at once. */
export const readAgain = (): void => {
  for (const source of sources.values()) Object.assign(source, { endedMs: -Infinity, isOutdated: true })
  refreshWhatIsDue()
}

const sourceOf = (path: string, everyMs: number): Source => {
  const known = sources.get(path)
  if (known !== undefined) return known
  for (const old of sources.values())
    if (sources.size >= sourcesMax && old.users === 0 && old.endedMs > 0) sources.delete(old.path)
  const fresh = { users: 0, isAsking: false, isOutdated: false, endedMs: -Infinity, restMs: 0 }
  const source = { path, everyMs, reading: signal({}), ...fresh }
  sources.set(path, source)
  return source
}

/** The answer to a GET of the path, for as long as the component is shown. Without a path, nothing is asked. */
export const useReading = <Answer>(path: string | undefined, everyMs = 3000): Reading<Answer> => {
  const source = path === undefined ? undefined : sourceOf(path, everyMs)
  useEffect(() => {
    if (source === undefined) return
    sources.set(source.path, source)
    source.users += 1
    refreshWhatIsDue()
    return () => void (source.users -= 1)
  }, [source])
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a path has one type of answer, that of the API's contract
  return (source?.reading.value ?? {}) as Reading<Answer>
}

/** Whether the data may no longer be true. */
export const isStale = ({ failure, staleAtMs = Infinity }: Reading<unknown>, nowMs: number): boolean =>
  failure !== undefined || nowMs > staleAtMs
