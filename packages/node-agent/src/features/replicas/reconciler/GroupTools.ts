/** The coordinator's steps and the operators' commands share this state during one term. */
import type { Membership } from "@coterie/membership"
import { Effect, type Fiber } from "effect"

import type { BootstrapCommand } from "../model/nodeCalls.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { Registry } from "../registry/Registry.ts"
import type { Round } from "../scheduler/core/Round.ts"
import type { Placer } from "../scheduler/makePlanner.ts"
import type { Reports } from "../state/collectReports.ts"
import type { ClusterState } from "../state/core/ClusterState.ts"
import { type GroupSnapshot, groupStatusOf } from "../state/core/groupStatus.ts"
import type { RecordKeeper } from "./keepRecords.ts"
import type { StepAt } from "./stepInGroup.ts"

/** The last round, and the means to act on a group between rounds. */
export interface ActiveRound extends Round {
  readonly tools: GroupTools
}

export interface GroupTools {
  readonly nodes: NodeCalls & { readonly step: StepAt }
  readonly reports: Reports
  readonly records: RecordKeeper
  readonly placer: Placer
  /** Undefined unless the host can found groups. */
  readonly registry: ListKeeper | undefined
  readonly token: number | undefined
  /** As of now, with the latest reports. */
  readonly cluster: Effect.Effect<ClusterState, never, Membership>
}

export interface ListKeeper extends Registry {
  /** Drops the last reading of a name whose group has been replaced, and starts a round. */
  readonly forget: (group: string) => Effect.Effect<unknown>
  /** Sends the order. The outcome is also kept for `show`. */
  launch(
    node: string,
    order: BootstrapCommand,
    tools: GroupTools
  ): Effect.Effect<Fiber.Fiber<ReadonlyArray<string>, string>>
}

export const snapshotOf = (
  group: string,
  tools: GroupTools
): Effect.Effect<GroupSnapshot, never, Membership> =>
  Effect.map(tools.cluster, (cluster) => ({ cluster, status: groupStatusOf(group, cluster) }))
