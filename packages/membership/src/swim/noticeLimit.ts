/** Limits the rate of notices that others can cause without end. */

/** A cause is published again after this time. */
const againMillis = 60_000

/** Maximum number of causes published in that time, so that a sender who invents names gains nothing. */
const causesMax = 32

/** Whether to publish a notice of this cause now: once a minute, and no more than 32 causes in a minute. */
export const makeNoticeLimit = (): ((cause: string, nowMillis: number) => boolean) => {
  /** When each cause was last published, oldest first. */
  const publishedAtMillis = new Map<string, number>()
  return (cause, nowMillis) => {
    for (const [before, atMillis] of publishedAtMillis) {
      if (nowMillis - atMillis < againMillis) break
      publishedAtMillis.delete(before)
    }
    if (publishedAtMillis.has(cause) || publishedAtMillis.size >= causesMax) return false
    publishedAtMillis.set(cause, nowMillis)
    return true
  }
}
