/** The numbers behind a verdict of a matrix policy, for each voter. */
import type { GuardState } from "../transfer/transferGuards.ts"
import {
  candidatesOf,
  type MatrixPolicyLimits,
  type Obstacle,
  obstacleTo,
  type Weigh,
  type Weighing
} from "./matrixPolicy.ts"
import { clientCost, commitCost } from "./quorumCost.ts"
import type { QuorumView } from "./QuorumView.ts"
import { reportedScore } from "./reportedScore.ts"

/**
 * One voter as leader, one that is away as if it were back, in ms per operation; Infinity where nothing is committed,
 * or a link is not measured.
 */
export interface VoterAccount {
  readonly id: string
  /** T: the clients' way to it. */
  readonly clientMillis: number
  /** C: its round trip to a quorum. */
  readonly commitMillis: number
  /** P: what leading from here costs beside distance. */
  readonly penaltyMillis: number
  /** S = T + rho C + P. */
  readonly scoreMillis: number
  /** Undefined when it may lead. */
  readonly obstacle: Obstacle | undefined
}

/** A group's voters as leaders, and the one that the policy would choose. */
export interface GroupAccount {
  readonly voters: ReadonlyArray<VoterAccount>
  /** Undefined when nobody may lead, or the leader does not vote. */
  readonly weighing: Weighing | undefined
  /** The gain is worth a transfer. */
  readonly isWorthIt: boolean
}

/** Takes stock of a group as the policy sees it now. */
export const accountOf = (
  weigh: Weigh,
  state: GuardState,
  view: QuorumView,
  limits: MatrixPolicyLimits
): GroupAccount => {
  const reckoning = { bound: "hiMillis", outlook: "now" } as const
  const candidates = candidatesOf(state, view)
  const weighing = candidates.current === -1 ? undefined : weigh(view, candidates, limits)
  return {
    voters: view.voters.map((voter, index) => {
      const scoreMillis = reportedScore(view, index, limits)
      return {
        id: voter.id,
        clientMillis: clientCost(view, index, reckoning.bound),
        commitMillis: Number.isFinite(scoreMillis) ? commitCost(view, index, reckoning) : scoreMillis,
        penaltyMillis: voter.penaltyMillis,
        scoreMillis,
        obstacle: obstacleTo(state, view.nowMillis, voter)
      }
    }),
    weighing,
    isWorthIt: weighing !== undefined && weighing.gainMillis >= (weighing.neededMillis ?? 0)
  }
}
