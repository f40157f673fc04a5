/**
 * Whether a replica has its primary's keys, by their number in each database. The two answer at different moments, so
 * writes blur the counts.
 */
import { keyCountsOf } from "./keyCounts.ts"
import { offsetOf } from "./replication.ts"
import { type Answer, type Answering, answers, countOf, type Shard } from "./serverFacts.ts"

/** A key takes at least this many bytes in the stream of writes. */
const keyBytesMin = 7

/** Allows for keys that rare commands remove, such as a `SINTERSTORE` with an empty result. */
const uncountedRemovals = 10

const keysIn = ({ fields }: Answer, database: string): number =>
  Number(/^keys=(\d+)/.exec(fields[database] ?? "")?.[1] ?? 0)

const databasesOf = (...all: ReadonlyArray<Answer>): ReadonlyArray<string> =>
  [...new Set(all.flatMap(({ fields }) => Object.keys(fields)))].filter((name) => /^db\d+$/.test(name))

/**
 * Whether the counts differ by more than the writes between the two answers can explain. A flush can do that for a
 * moment.
 */
export const countsDiffer = (primary: Answer, replica: Answer): boolean => {
  const slack = Math.abs(offsetOf(primary) - offsetOf(replica)) / keyBytesMin
  return [
    primary.summary.keys - replica.summary.keys,
    ...databasesOf(primary, replica).map((name) => keysIn(primary, name) - keysIn(replica, name))
  ].some((gap) => Math.abs(gap) > slack)
}

const hasFewer = (replica: Answer, primary: Answer, removed = 0): boolean =>
  databasesOf(primary).some((name) => keysIn(replica, name) < keysIn(primary, name) - removed - uncountedRemovals)

/**
 * Whether the replica still lacks keys that its primary had at the earlier survey. It works at any rate of writes, but
 * only while no client removes keys.
 */
export const lacksEarlierKeys = ({ answer, earlier }: Answering, replica: Answering): boolean => {
  if (earlier === undefined || offsetOf(replica.answer) < offsetOf(earlier)) return false
  const expired = countOf(answer, "expired_keys") - countOf(earlier, "expired_keys")
  return (
    keyCountsOf(answer).keys?.removals === keyCountsOf(earlier).keys?.removals &&
    hasFewer(replica.answer, earlier, expired) &&
    // The replica may have answered later than the primary, after a removal. So the gap must show in both surveys.
    hasFewer(replica.earlier ?? earlier, earlier)
  )
}

/**
 * Whether a second survey should tell if a replica lacks keys. That is common under writes, so only a thorough survey,
 * which has `access`, waits for one.
 */
export const mayLackKeys = ({ primary: { answer: primary }, replicas }: Shard): boolean =>
  primary?.access !== undefined && replicas.filter(answers).some(({ answer }) => hasFewer(answer, primary))
