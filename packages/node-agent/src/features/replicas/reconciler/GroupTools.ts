/** The coordinator's steps and the operators' commands share this state during one term. */
import type { Membership } from "@coterie/membership"
import { Effect, type Fiber } from "effect"

import type { CreateRequest } from "../model/coordinatorCalls.ts"
import type { GroupChangeRefused } from "../model/errors.ts"
import type { BootstrapCommand } from "../model/nodeCalls.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { Registry } from "../registry/Registry.ts"
import type { Round } from "../scheduler/core/Round.ts"
import type { Placer } from "../scheduler/makePlanner.ts"
import type { Reports } from "../state/collectReports.ts"
import { type ClusterState, responds } from "../state/core/ClusterState.ts"
import { type GroupSnapshot, groupStatusOf } from "../state/core/groupStatus.ts"
import type { RecordKeeper } from "./keepRecords.ts"
import type { ClosePort } from "./servePorts.ts"
import type { StepAt } from "./stepInGroup.ts"

/** The last round, and the means to act on a group between rounds. */
export interface ActiveRound extends Round {
  readonly tools: GroupTools
}

export interface GroupTools {
  readonly nodes: NodeCalls & { readonly step: StepAt; readonly closePort?: ClosePort | undefined }
  readonly reports: Reports
  readonly records: RecordKeeper
  readonly placer: Placer
  /** Undefined unless the host can found groups. */
  readonly registry: RegistryKeeper | undefined
  readonly token: number | undefined
  /** As of now, with the latest reports. */
  readonly cluster: Effect.Effect<ClusterState, never, Membership>
}

export interface RegistryKeeper extends Registry {
  /**
   * Runs the start of a first replica beyond its caller's timeout. The group takes no step meanwhile, and `show`
   * reports a failure.
   */
  track<A, E extends Error, R>(
    command: BootstrapCommand,
    work: Effect.Effect<A, E, R>
  ): Effect.Effect<Fiber.Fiber<A, E>, never, R>
  /**
   * Keeps the given port, or else a default one, for the group until its entry is written. Undefined if the nodes have
   * none in common.
   */
  readonly claimPort: (
    request: Pick<CreateRequest, "dryRun" | "group" | "port">,
    cluster: ClusterState
  ) => Effect.Effect<number | undefined, GroupChangeRefused>
  /** Drops the last reading of a name whose group has been replaced, and starts a round. */
  readonly forget: (group: string) => Effect.Effect<unknown>
}

export const snapshotOf = (group: string, tools: GroupTools): Effect.Effect<GroupSnapshot, never, Membership> =>
  Effect.map(tools.cluster, (cluster) => ({ cluster, status: groupStatusOf(group, cluster) }))

/** Has these nodes, by default all, read the group again. They also learn which ids have ended. */
export const refreshNodes = Effect.fnUntraced(function* (group: string, tools: GroupTools, ids?: Iterable<string>) {
  const { nodes } = yield* tools.cluster
  const responding = [...new Set(ids ?? nodes.keys())].filter((id) => responds(nodes.get(id)))
  yield* Effect.forEach(responding, (id) => tools.reports.refresh(id, group), { concurrency: "unbounded" })
})
