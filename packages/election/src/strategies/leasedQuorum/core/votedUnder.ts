/** What a voter stores beside its promise, so that a deploy with other settings cannot elect a second leader. */
import { quorumSize } from "../../../core/quorumSize.ts"
import type { HolderRecord, LeaseSettings } from "./leaseMessages.ts"

/** The settings under which a node last voted. */
export interface VotedUnder extends LeaseSettings {
  /** How long the leases that leaders have given out may last, in ms. Absent if that is unknown. */
  readonly lastingMillis?: number | undefined
  /** How much longer the last vote may be valid, in ms, if the node has waited out a part of it. */
  readonly waitMillis?: number | undefined
  /** Of a lone voter: the proof of death of the run that voted. See `provenDeath.ts`. */
  readonly proof?: string | undefined
  /** Of a lone voter: the run that voted has stopped leading for good. */
  readonly hasReleased?: boolean | undefined
  /** This voter's copy of the record of who may hold those leases. */
  readonly holders?: HolderRecord | undefined
  /** The `StopRecord`. */
  readonly stoppedRuns?: ReadonlyArray<string> | undefined
}

/**
 * Whether the earlier list and the new one could each elect a leader, because their majorities need not share a voter.
 * Lists with a version change by the rules of `voterList.ts` instead.
 */
export const mayElectApart = (earlier: LeaseSettings, now: Omit<LeaseSettings, "leaseMillis">): boolean => {
  if (earlier.listVersion > 0 || now.listVersion > 0) return false
  const shared = earlier.voters.filter((id) => now.voters.includes(id)).length
  const neededOfShared = ({ length }: ReadonlyArray<string>) => Math.max(0, quorumSize(length) - (length - shared))
  return neededOfShared(earlier.voters) + neededOfShared(now.voters) <= shared
}
