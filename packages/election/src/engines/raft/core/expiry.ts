/** Certificates that are about to expire. */
import type { Validity } from "../Validity.ts"

const dayMillis = 86_400_000

/**
 * A note in the last 30 days, a problem in the last 7. Short-lived certificates are renewed later: for them, the last
 * fifth and tenth count.
 */
const expiryLevel = ({ fromMillis, toMillis }: Validity, nowMillis: number) => {
  const left = toMillis - nowMillis
  const lifetime = toMillis - fromMillis
  if (left < Math.min(7 * dayMillis, lifetime / 10)) return "problem"
  return left < Math.min(30 * dayMillis, lifetime / 5) ? "note" : undefined
}

/** Whether no end in the chain is a problem at that time. */
export const isValidAt = (chain: ReadonlyArray<Validity>, atMillis: number): boolean =>
  chain.every((validity) => expiryLevel(validity, atMillis) !== "problem")

/** The end of a chain's validity. */
export interface Expiry {
  readonly level: "note" | "problem"
  readonly isOfCa: boolean
  readonly isPast: boolean
  /** To the minute. */
  readonly date: string
}

/** Finds the first certificate in a chain that is near its expiry, if there is one. */
export const expiryOf = (chain: ReadonlyArray<Validity>, nowMillis: number): ReadonlyArray<Expiry> =>
  chain
    .toSorted((a, b) => a.toMillis - b.toMillis)
    .flatMap((validity): ReadonlyArray<Expiry> => {
      const level = expiryLevel(validity, nowMillis)
      const date = `${validity.to.slice(0, 16).replace("T", " ")} UTC`
      return level === undefined
        ? []
        : [{ level, date, isOfCa: validity !== chain[0], isPast: validity.toMillis < nowMillis }]
    })
    .slice(0, 1)

/** The sentence about the certificate with this title. */
export const describeExpiry = (title: string, { date, isOfCa, isPast }: Expiry): string =>
  `${isOfCa ? "a CA behind " : ""}${title} ${isPast ? "expired on" : "is valid only until"} ${date}`

/** Says on a rule's page when the end of a certificate is a note, and when a problem. */
export const expiryLevels =
  "It is a note in the last 30 days, and a problem in the last 7. For a short-lived certificate, the last fifth and the last tenth of its lifetime count instead."
