/** The name of a proof of death, and how long the proof counts. */
import { hashText } from "@coterie/membership/internal/core/hashText"

/** The proven end of a run's process. */
export interface Death {
  /** The name that the run had offered. */
  readonly proof: string
  /** How long ago the run last renewed its proof, in ms. */
  readonly ageMillis: number
  /** How much longer the proof counts, in ms. It may be infinite. */
  readonly leftMillis: number
  /** Whether this process has started since the death. If not, a crash could spread to it. */
  readonly isBeforeStart: boolean
  /** Whether the run held its lease when it died, and had held it for `probationMillis`. */
  readonly wasSettled: boolean
  /** Whether the run died on probation, as the previous holder of its lease had. */
  readonly isRepeated: boolean
}

/** What a run says about its proof. */
export interface ProofTerms {
  /** Runs with the same topic find each other's deaths. */
  readonly topic: string
  /**
   * How long after its last renewal the proof counts, in ms. A restored store names runs that died long ago, and a new
   * process cannot tell. So use `Infinity` only for records that nobody restores under running processes.
   */
  readonly validMillis: number
}

/** What a witness has found out about a dead run. Times are the machine's time of day. */
export interface Remains {
  readonly renewedAtMillis: number
  readonly wasSettled: boolean
  /** Whether the run held a lease whose previous holder had died on probation. Default false. */
  readonly wasRetrying?: boolean
  readonly nowMillis: number
  /** When the witness's process started. */
  readonly startedAtMillis: number
  readonly wasSeenAlive: boolean
}

/**
 * A lease that its dead holder had for less than this may have caused the crash. A process that was already running
 * waits for it to expire, or one bad task would end all processes within a second.
 */
export const probationMillis = 10_000

/** The longest name of a proof. */
export const proofLengthMax = 72

/** All names of this topic begin with it. */
export const topicPrefix = (topic: string): string => `${hashText(topic).toString(36)}-`

/** `unique` consists of digits, lower-case letters and hyphens. */
export const proofName = ({ topic, validMillis }: ProofTerms, unique: string): string =>
  `${topicPrefix(topic)}${(validMillis === Infinity ? 0 : Math.max(1, Math.ceil(validMillis))).toString(36)}-${unique}`

/** How long the proof counts after a renewal; undefined if this is no proof's name. Names come from stores and peers. */
export const validMillisOf = (proof: string): number | undefined => {
  const valid = proof.length <= proofLengthMax ? /^[\da-z]+-([\da-z]+)-[\da-z-]+$/.exec(proof)?.[1] : undefined
  return valid === undefined ? undefined : Number.parseInt(valid, 36) || Infinity
}

/** Undefined if the proof no longer counts. */
export const deathOf = (proof: string, remains: Remains): Death | undefined => {
  const { nowMillis, renewedAtMillis, startedAtMillis, wasRetrying = false, wasSeenAlive, wasSettled } = remains
  // A renewal in the future means that the clock was set back, by an unknown amount.
  const isDated = nowMillis >= renewedAtMillis - 1
  const validMillis = validMillisOf(proof) ?? 0
  const ageMillis = Math.max(0, nowMillis - renewedAtMillis)
  if (validMillis !== Infinity && (!isDated || ageMillis >= validMillis)) return undefined
  const isBeforeStart = !wasSeenAlive && renewedAtMillis <= startedAtMillis
  const isRepeated = wasRetrying && !wasSettled
  return { proof, ageMillis, leftMillis: validMillis - ageMillis, isBeforeStart, wasSettled, isRepeated }
}
