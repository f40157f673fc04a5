/**
 * Recovery and restore both replace a group with a single new replica under a new id, which repairs then grow. That
 * replica, the copy, is built from a survivor's data (`recover.ts`) or from a backup (`restore.ts`).
 *
 * Either can be cut off at any point, and must then leave the old group or the new one, never both or neither. Say n1
 * and n2 are down, and an operator recovers from n3. If n3's replica were rewritten in place and the disk filled up,
 * the last data would be gone. If the copy served at once and the coordinator died, the registry would still name the
 * old id, and the copy's writes would end up quarantined. So:
 *
 * 1. The node records a pending copy, and builds it beside the old data. A survivor is stopped for that, and keeps its
 *    data. The node does not report a pending copy as a replica, so it gets no clients and no steps.
 * 2. A recovery gives up if the group has regained its quorum meanwhile. A restore usually meets a working group, which
 *    would go on acknowledging writes that nobody will see. So it stops the old replicas, and gives up if a majority of
 *    the voters could still run (`core/oldVoters.ts`), unless the operator has said that they are gone.
 * 3. One write to the registry commits the copy's id and voids the old ones (`committing`). It fails if the group has
 *    been deleted or has got another id meanwhile.
 * 4. `settleCopy` tells the nodes what the registry says. After a commit, the copy becomes the group's first replica.
 *    Otherwise its node removes it, and the replicas that were stopped for it run again.
 *
 * Only the registry decides the outcome. If the coordinator dies, the next one finds the pending copy in the nodes'
 * reports, and runs only step 4 (`keepRegistry.ts`): a recovery that was cut off before step 3 is undone, not resumed.
 * When n1 and n2 return after a commit, `node/fenceEnded.ts` keeps their replicas stopped, and their data stays until
 * an operator discards it.
 *
 * `node/bootstrap.ts` is the nodes' side. A group from a host's `wanted()` is recovered by hand (`acceptRecovery.ts`).
 */
import { Effect } from "effect"

import { LeaderUnavailable } from "../../../api/problems.ts"
import { withId } from "../model/core/groupIds.ts"
import { asRecorded, resumed, withSettings } from "../model/core/groupSettings.ts"
import { asRecovery, voidedIdsOf } from "../model/core/lifecycle/codec.ts"
import { refuse } from "../model/errors.ts"
import type { BootstrapCommand } from "../model/nodeCalls.ts"
import type { GroupSpec, RegistryEntry } from "../model/RegistryEntry.ts"
import { type GroupTools, snapshotOf } from "../reconciler/GroupTools.ts"
import type { Registry } from "../registry/Registry.ts"
import { isBootstrapping } from "../state/core/ClusterState.ts"
import { groupPhase, pendingCopies } from "../state/core/groupPhase.ts"
import type { GroupSnapshot } from "../state/core/groupStatus.ts"
import { holdersOf } from "../state/core/tombstones.ts"
import { bootstrapCommand } from "./create.ts"

/** Less than the timeout of the call. Longer work goes on without its caller. */
export const replyTimeout = "25 seconds"

export interface Copy {
  readonly command: BootstrapCommand
  readonly node: string
  /** These two are from before the copy. */
  readonly spec: GroupSpec
  readonly snapshot: GroupSnapshot
}

const changedMeanwhile = (group: string) => refuse(`group ${group} has been deleted or recovered meanwhile`)

export const checkPhase = Effect.fnUntraced(function* ({ cluster, status }: GroupSnapshot) {
  const { group } = status
  const phase = groupPhase(status, cluster)
  const isAbandoned =
    cluster.bootstraps?.get(group)?.isRunning !== true && pendingCopies(cluster).some((one) => one.group === group)
  // A copy that its node cannot remove must not block the next attempt.
  if (phase === "Recovering" && isBootstrapping(group, cluster))
    return yield* refuse(
      isAbandoned
        ? `a recovery or restore of ${group} was interrupted, and will not take effect; repeat the command later, because the work on its copy is under way`
        : `a recovery or restore of ${group} is under way; coterie group show ${group} shows the progress`
    )
  if (status.registered?.founding !== undefined && phase !== "Ready")
    return yield* refuse(`group ${group} has never been ready; repeat coterie group create, or delete it`)
})

export const planCopy = Effect.fnUntraced(function* (wanted: Omit<Copy, "command">, token: number, tools: GroupTools) {
  const { node, snapshot, spec } = wanted
  const { group, registered } = snapshot.status
  const first = yield* bootstrapCommand({ node, profile: spec.profile, token }, snapshot, tools)
  // The caller's readings took time, in which the same command may have begun or ended a copy.
  const latest = yield* snapshotOf(group, tools)
  yield* checkPhase(latest)
  if (latest.status.registered?.id !== registered?.id) return yield* changedMeanwhile(group)
  const identity = asRecovery(first.identity)
  const voids = voidedIdsOf(withId(spec, first.spec.id, []))
  const predecessors = latest.status.replicas.filter(({ isRunning }) => isRunning).map(({ url }) => url)
  return {
    ...wanted,
    command: { ...first, identity, ...asRecorded({ ...spec, tenancy: resumed(spec.tenancy) }), voids, predecessors }
  } satisfies Copy
})

const running = (spec: GroupSpec): GroupSpec => withSettings(spec, { tenancy: resumed(spec.tenancy) })

/** The change to the registry that commits the copy. */
export const committing =
  ({ command, snapshot: { cluster, status }, spec }: Copy, source: string | undefined) =>
  (entry: RegistryEntry) =>
    entry.group?.id === status.registered?.id && entry.deletions?.some(({ ids }) => ids.includes(spec.id)) !== true
      ? Effect.succeed({
          ...entry,
          group: {
            ...withId(running(entry.group ?? spec), command.spec.id, holdersOf(status, cluster)),
            source
          }
        })
      : Effect.fail(changedMeanwhile(status.group))

export const unsettled = (what: "recovery" | "restore", { command: { group }, node }: Copy) =>
  new LeaderUnavailable({
    detail: `the ${what} is committed, but ${group} serves only once ${node} has stored that; check its agent and its disk`,
    mayTakeEffect: true
  })

/**
 * Tells a node whether the registry has its copy's id. A commit whose write has failed may have reached some voters,
 * and could still take effect after the node has removed the copy. So before it says no, this writes the unchanged
 * entry again, which supersedes that commit.
 */
export const settleCopy = Effect.fnUntraced(function* (
  { group, id, node }: ReturnType<typeof pendingCopies>[number],
  registry: Registry,
  { nodes, reports, token = 0 }: GroupTools
) {
  yield* registry.change(group, (entry) => Effect.succeed(entry.group?.id === id ? entry : { ...entry }))
  yield* nodes.endRecovery(node, { token, id, isCommitted: registry.entries.get(group)?.group?.id === id })
  yield* reports.refresh(node, group)
})
