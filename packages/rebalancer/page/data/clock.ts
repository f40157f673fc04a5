/**
 * Time on the page. Ages come from the browser's clock and dates from the server's, so it does not matter if the two
 * disagree.
 */
import { signal } from "@preact/signals"

let last = { wall: Date.now(), steady: performance.now(), elapsed: 0 }

/**
 * Ms since the page opened. The wall clock may be set back, and the steady clock stops while a laptop sleeps, so the
 * faster one counts.
 */
export const elapsed = (): number => {
  const wall = Date.now()
  const steady = performance.now()
  const isJump = wall - last.wall > steady - last.steady + 1000
  last = { wall, steady, elapsed: last.elapsed + (isJump ? wall - last.wall : steady - last.steady) }
  return last.elapsed
}

/** `elapsed`, updated every second: a component that reads it keeps its ages current. */
export const tick = signal(elapsed())

setInterval(() => {
  if (!document.hidden) tick.value = elapsed()
}, 1000)

let serverAtStart = Date.now()

/**
 * Sets the server's clock by the `Date` header of an answer. The header has whole seconds, so a small difference is
 * ignored.
 */
export const noteServerDate = (header: string | null): void => {
  const atStart = Date.parse(header ?? "") + 500 - elapsed()
  if (Math.abs(atStart - serverAtStart) > 2000) serverAtStart = atStart
}

/** The server's time at a value of `elapsed`, in ms since 1970. */
export const serverTime = (atElapsed: number): number => serverAtStart + atElapsed
