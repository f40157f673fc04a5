/** The part of `coterie check` that plans for the slots. The feature that balances them supplies it. */
import type { Placement } from "@coterie/rebalancer"
import type { Context, Duration, Effect } from "effect"

import type { CheckSection, EngineProblem } from "../EngineSession.ts"
import type { ClusterSurvey, SlotMover, ValkeyCluster } from "./driver/valkey.ts"

/** The services that a plan needs. */
export type ClusterServices = Context.Context<Placement | SlotMover | ValkeyCluster>

/** A cluster that `check` has inspected, and the time that it has. */
export interface Inspected {
  readonly connect: Effect.Effect<ClusterServices, EngineProblem>
  /** Undefined if no server could be read. */
  readonly survey: ClusterSurvey | undefined
  readonly hasOutage: boolean
  readonly timeout: Duration.Duration
  /** Time between the two readings from which loads are computed. */
  readonly window: Duration.Duration
}

/** It only reads. */
export type MeasureSlots = (cluster: Inspected) => Effect.Effect<CheckSection>
