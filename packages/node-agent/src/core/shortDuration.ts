/** Formats durations for display. */

/** A length of time in its two largest units, such as 3d4h, 2m5s, 1.2s or 12ms. */
export const shortDuration = (millis: number): string => {
  const rounded = Math.round(millis)
  if (rounded < 1000) return `${rounded}ms`
  if (rounded < 10_000) return `${Number((rounded / 1000).toFixed(1))}s`
  const seconds = Math.floor(rounded / 1000)
  const parts = [
    [Math.floor(seconds / 86_400), "d"],
    [Math.floor(seconds / 3600) % 24, "h"],
    [Math.floor(seconds / 60) % 60, "m"],
    [seconds % 60, "s"]
  ] as const
  const first = parts.findIndex(([amount]) => amount > 0)
  return parts
    .slice(first, first + 2)
    .filter(([amount]) => amount > 0)
    .map(([amount, unit]) => `${amount}${unit}`)
    .join("")
}

/** A measured time in ms, to a tenth below 10 ms. */
export const shortMillis = (millis: number): string => `${millis < 10 ? millis.toFixed(1) : Math.round(millis)}ms`

/** The same as `shortMillis` for use in a sentence, such as "1.4 ms". */
export const proseMillis = (millis: number): string => shortMillis(millis).replace("ms", " ms")
