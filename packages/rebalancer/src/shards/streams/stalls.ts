/**
 * When a stream counts as stalled. A source such as a `SubscriptionRef` keeps every change for a reader that takes
 * nothing, as behind a browser that sleeps. So such a stream is closed at its owner, and reopens when its reader
 * returns.
 *
 * The reader's process closes it, because only it can tell a slow reader from a stalled one. The owner does so a little
 * later, in case that process is paused.
 */

/** For how long items may wait without the reader taking one. */
export const readerStallMillis = 60_000

/** For how long an owner waits for credit. A reader gives some at each beat in which it has taken an item. */
export const ownerStallMillis = 70_000

/** All streams of a process are checked at the same moments, so that they wake it only once. */
export const stallBeatMillis = 5000
