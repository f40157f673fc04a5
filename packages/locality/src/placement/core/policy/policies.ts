/** The policies by name, and their limits for an engine that may lack an ability. */
import type { PolicyName } from "../../../LocalityOptions.ts"
import type { StayReason } from "../../PlacementDecision.ts"
import type { GroupAbilities } from "../engineReading.ts"
import type { PlacementLimits } from "../placementState.ts"
import type { MatrixPolicy, MatrixPolicyLimits, Weigh } from "./matrixPolicy.ts"
import { judgeNearest, onlyCooldown } from "./nearestPeer.ts"
import { quorumLatency, weighLatency } from "./quorumLatency.ts"
import { staticPreference, weighPreference } from "./staticPreference.ts"

/** A policy. */
export interface Policy {
  readonly decide: MatrixPolicy<StayReason>
  /** Undefined where a policy knows too little to compare all voters. */
  readonly weigh: Weigh | undefined
  /** Limits that are part of the rule, whatever the options say. */
  readonly limits?: Partial<MatrixPolicyLimits>
}

/** Every policy. */
export const policies: Readonly<Record<PolicyName, Policy>> = {
  nearestPeer: { decide: judgeNearest, weigh: undefined, limits: onlyCooldown },
  quorumLatency: { decide: quorumLatency, weigh: weighLatency },
  staticPreference: { decide: staticPreference, weigh: weighPreference }
}

/** The limits under which a group of this engine is judged. */
export const policyLimits = (
  limits: PlacementLimits,
  abilities: Pick<GroupAbilities, "stepsDown"> | undefined
): PlacementLimits => ({
  ...limits,
  ...policies[limits.policy].limits,
  allowUntargeted: limits.allowUntargeted && abilities?.stepsDown === true
})
