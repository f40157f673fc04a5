/** Numbers and names as the page writes them. */

const grouped = new Intl.NumberFormat("en")
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 })

/** "16,384". */
export const whole = (count: number): string => grouped.format(Math.round(count))

/** "0.25", "1.2K", "34M". */
export const amount = (value: number): string => compact.format(value)

/** "1 shard", "1,024 shards". */
export const counted = (count: number, one: string, many = `${one}s`): string =>
  `${whole(count)} ${count === 1 ? one : many}`

/** "1.4 ms", "256 ms". */
export const millis = (ms: number): string => `${ms < 9.95 ? ms.toFixed(1) : whole(ms)} ms`

/** "40 s", "3 min", "5 h", "2 d". */
export const duration = (ms: number): string => {
  const seconds = Math.max(0, Math.round(ms / 1000))
  if (seconds < 90) return `${seconds} s`
  if (seconds < 5400) return `${Math.round(seconds / 60)} min`
  return seconds < 172_800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86_400)} d`
}

const dateAndTime = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "long" })

/** A time in ms since 1970, in the browser's language and time zone. */
export const moment = (atMs: number): string => dateAndTime.format(atMs)

/** "12", or "12 → 9" if a plan changes it. */
export const fromTo = (before: string, after: string): string => (before === after ? before : `${before} → ${after}`)

/** A clause of the API as a sentence. Its first letter stays, because it may be that of a name. */
export const sentence = (clause: string): string => (/[.?!]$/.test(clause) ? clause : `${clause}.`)

/** Orders names as people expect: n2 before n10. */
export const byName = new Intl.Collator("en", { numeric: true }).compare

/** The sum of the numbers. */
export const sum = (values: ReadonlyArray<number>): number => values.reduce((all, value) => all + value, 0)

/** The largest of the numbers, or 0. */
export const largest = (values: ReadonlyArray<number>): number =>
  values.reduce((most, value) => Math.max(most, value), 0)
