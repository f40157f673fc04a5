/**
 * Suspicion and refutation: how long a member has to prove that it is alive.
 *
 * A failed probe does not show who is at fault. If n1 cannot reach n2, then n2 may be dead or slow, or n1's own network
 * may be broken. So n1 only gossips that it suspects n2 at incarnation 4. If n2 hears that, it refutes: it announces
 * incarnation 5, which outranks every accusation at 4 (`refute.ts`). Each node that hears the suspicion runs a timer of
 * its own, and declares n2 dead when that expires (`verdicts.ts`).
 *
 * The timeout starts at its maximum, 24 s in a LAN cluster of 5 to 10 members. It falls to its minimum, 4 s, as other
 * members confirm the suspicion with failed probes of their own (Lifeguard, section IV-B). A real death is therefore
 * detected quickly, while a single accuser must wait. A smaller cluster has too few members to confirm, so its timeout
 * is always the minimum.
 *
 * Waiting does not help if the accuser is nearly cut off. Suppose that a firewall leaves n1 only its link to n3. Most
 * of n1's gossip is lost, so n2 may never hear the suspicion. n1 declares n2 dead, and this time the packet to n3 gets
 * through. If n3 believed it, the whole cluster would report a healthy member as failed. Confirmations are no proof
 * either, because several members behind one firewall confirm each other.
 *
 * So a node accepts the death of a member only after it has suspected that incarnation itself for long enough to hear a
 * refutation. Until then, a reported death counts as a suspicion (`merge.ts`). If others confirmed the verdict, or the
 * cluster is too small for that, half of the minimum timeout is long enough. After a real death, nearly all nodes have
 * held the suspicion that long when the first verdict arrives, so detection is not delayed.
 *
 * That shorter wait is a limit. Three members that hear only each other confirm one another's suspicions. If packet
 * loss also delays the refutation, their verdict on a healthy member is accepted.
 */
import type { SwimOptions } from "../options.ts"

/** The timer of one suspicion. Each suspicion has its own, so a timer can never expire for a later suspicion. */
export interface Suspicion {
  startedAtMillis: number
  readonly minMillis: number
  readonly maxMillis: number
  /** How many confirmations reduce the timeout to `minMillis`. It is 0 if the cluster is too small to have that many. */
  readonly confirmationsMax: number
  /** The first accuser, which never counts as a confirmation. */
  readonly accuser: string
  readonly confirmedBy: Array<string>
  deadlineMillis: number
  /** Whether the verdict was already postponed because this node seemed isolated. That happens only once. */
  extended: boolean
}

type SuspicionOptions = Pick<
  SwimOptions,
  "suspicionMult" | "suspicionMaxMult" | "confirmations" | "probeIntervalMillis"
>

/** The minimum timeout of a suspicion among `n` members, in ms. */
export const suspicionMinMillis = (options: SuspicionOptions, n: number): number => {
  const scale = Math.floor(Math.max(1, Math.log10(Math.max(1, n))) * 1000) / 1000
  return options.suspicionMult * scale * options.probeIntervalMillis
}

/** The timeout of a suspicion that has this many confirmations, in ms. */
export const suspicionTimeoutMillis = (
  { minMillis, maxMillis, confirmationsMax }: Pick<Suspicion, "minMillis" | "maxMillis" | "confirmationsMax">,
  confirmations: number
): number => {
  if (confirmationsMax < 1) return minMillis
  const share = Math.log(confirmations + 1) / Math.log(confirmationsMax + 1)
  return Math.max(minMillis, Math.floor(maxMillis - (maxMillis - minMillis) * share))
}

/** A suspicion that starts now, where `n` members are alive or suspect. */
export const startSuspicion = (options: SuspicionOptions, n: number, accuser: string, nowMillis: number): Suspicion => {
  const minMillis = suspicionMinMillis(options, n)
  const times = {
    minMillis,
    maxMillis: minMillis * options.suspicionMaxMult,
    confirmationsMax: n - 2 < options.confirmations ? 0 : options.confirmations
  }
  return {
    ...times,
    startedAtMillis: nowMillis,
    accuser,
    confirmedBy: [],
    deadlineMillis: nowMillis + suspicionTimeoutMillis(times, 0),
    extended: false
  }
}

/** Restarts a suspicion that ran while this node was not a member, and discards its confirmations. */
export const restartSuspicion = (suspicion: Suspicion, nowMillis: number): void => {
  suspicion.startedAtMillis = nowMillis
  suspicion.confirmedBy.length = 0
  suspicion.deadlineMillis = nowMillis + suspicionTimeoutMillis(suspicion, 0)
  suspicion.extended = false
}

/** Counts a confirmation. Returns false if this accuser was counted before, or there are enough confirmations. */
export const confirmSuspicion = (suspicion: Suspicion, by: string): boolean => {
  const { accuser, confirmationsMax, confirmedBy } = suspicion
  if (confirmedBy.length >= confirmationsMax || by === accuser || confirmedBy.includes(by)) return false
  const before = suspicionTimeoutMillis(suspicion, confirmedBy.length)
  confirmedBy.push(by)
  const saved = before - suspicionTimeoutMillis(suspicion, confirmedBy.length)
  // A reported death may have shortened the suspicion already.
  const earliest = Math.min(suspicion.deadlineMillis, suspicion.startedAtMillis + suspicion.minMillis)
  suspicion.deadlineMillis = Math.max(earliest, suspicion.deadlineMillis - saved)
  return true
}

/**
 * The earliest time at which this node accepts another member's verdict that had this many confirmations. Infinite if
 * the node must wait for its own timeout.
 */
export const acceptsVerdictAt = (suspicion: Suspicion, confirmations: number): number =>
  confirmations > 0 || suspicion.confirmationsMax === 0 ? suspicion.startedAtMillis + suspicion.minMillis / 2 : Infinity
