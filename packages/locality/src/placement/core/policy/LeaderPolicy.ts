/** The input of a policy for one group in one round, and its possible results. */
import type { StayReason } from "../../PlacementDecision.ts"

/** A voter that did not answer, and what was heard instead. */
export type UnreachableVoter = Extract<StayReason, { readonly _tag: "voterUnreachable" }>["voters"][number]

/** Everything measured about one group in one round: the whole input of a policy. */
export interface GroupView {
  /** The local engine node. */
  readonly self: string
  readonly leader: string | undefined
  /** Round trip in ms to each voter that answered, self left out. */
  readonly rowMillis: ReadonlyMap<string, number>
  /** Voters that did not answer the engine or no probe. */
  readonly unreachable: ReadonlyArray<UnreachableVoter>
  /** What is left of the group's cooldown after its last attempt; 0 when it is over. */
  readonly cooldownRemainingMillis: number
  readonly rttThresholdMillis: number
}

/** Why a policy leaves leadership where it is. */
export type PolicyReason = Extract<
  StayReason,
  { readonly _tag: "notLeader" | "singleVoter" | "voterUnreachable" | "withinThreshold" | "cooldown" }
>

/** The decision of a `LeaderPolicy`: keep the leader, or transfer leadership. */
export type Verdict =
  | { readonly _tag: "Stay"; readonly reason: PolicyReason }
  | { readonly _tag: "Transfer"; readonly target: string; readonly gainMillis: number }

/** Decides about one group: the same view always gets the same verdict. */
export type LeaderPolicy = (view: GroupView) => Verdict
