/** How many calls an entity has had in the last minute, from the counts of this minute and the one before. */

const minuteMillis = 60_000

/** Small integers, because a process may have 250,000 entities. */
export interface CallCounts {
  minute: number
  calls: number
  callsBefore: number
}

const turnTo = (counts: CallCounts, nowMillis: number): void => {
  const minute = Math.floor(nowMillis / minuteMillis)
  if (minute === counts.minute) return
  counts.callsBefore = minute === counts.minute + 1 ? counts.calls : 0
  counts.calls = 0
  counts.minute = minute
}

export const countCall = (counts: CallCounts, nowMillis: number): void => {
  turnTo(counts, nowMillis)
  counts.calls++
}

export const recentCalls = (counts: CallCounts, nowMillis: number): number => {
  turnTo(counts, nowMillis)
  return counts.calls + Math.ceil(counts.callsBefore * (counts.minute + 1 - nowMillis / minuteMillis))
}
