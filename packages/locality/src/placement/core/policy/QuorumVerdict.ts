/** The result of the policies that use the whole matrix. Every decision not to move has a reason, with its numbers. */
import type { StayReason } from "../../PlacementDecision.ts"

/** A transfer that is wanted. */
export interface TransferWish {
  readonly target: string
  /** Expected ms that an operation becomes cheaper. */
  readonly gainMillis: number
  /** A balancer gave the group to the target: speed is not the aim. */
  readonly isAssigned?: true
}

/** Why leadership stays where it is. */
export type QuorumReason = Exclude<StayReason, { readonly _tag: "withinThreshold" | "advised" | "engineError" }>

/** A directed link by the ids of its ends. */
export type LinkEnds = Extract<StayReason, { readonly _tag: "staleData" }>["links"][number]

/** The decision of a `MatrixPolicy`, which may add its own reasons to keep the leader. */
export type QuorumVerdict<Reason = QuorumReason> =
  | { readonly _tag: "Stay"; readonly reason: Reason }
  | ({
      readonly _tag: "Transfer"
      /** Because the node goes away: not held against the budget of voluntary transfers. */
      readonly evacuation: boolean
      /** The engine chooses who leads next; the target is hoped for. */
      readonly untargeted?: true
    } & TransferWish)

/** Leadership stays, for this reason. */
export const stay = <Reason = QuorumReason>(reason: Reason): QuorumVerdict<Reason> => ({
  _tag: "Stay",
  reason
})

/** A number of ms that can be sent and shown, whatever it came from: infinities become 1e9, nonsense 0. */
export const boundedMillis = (millis: number): number =>
  Number.isNaN(millis) ? 0 : Math.max(-1e9, Math.min(1e9, millis))
