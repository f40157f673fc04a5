/** The steps that a recovery and a restore share. A node builds a copy first, and one write to the registry then commits the copy's id. */
import { Effect } from "effect"

import { LeaderUnavailable } from "../../../api/problems.ts"
import { withId } from "../model/core/groupIds.ts"
import { asRecorded, resumed, withSettings } from "../model/core/groupSettings.ts"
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
export const patience = "25 seconds"

export interface Copy {
  readonly command: BootstrapCommand
  readonly node: string
  /** These two are from before the copy. */
  readonly spec: GroupSpec
  readonly snapshot: GroupSnapshot
}

const changedMeanwhile = (group: string) => refuse(`group ${group} has been deleted or recovered meanwhile`)

export const checkPhase = Effect.fnUntraced(function* ({ cluster, status }: GroupSnapshot) {
  const [{ group }, phase] = [status, groupPhase(status, cluster)]
  const isAbandoned =
    cluster.bootstraps?.get(group)?.isRunning !== true &&
    pendingCopies(cluster).some((one) => one.group === group)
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

export const planCopy = Effect.fnUntraced(function* (
  wanted: Omit<Copy, "command">,
  token: number,
  tools: GroupTools
) {
  const { node, snapshot, spec } = wanted
  const { group, registered } = snapshot.status
  const first = yield* bootstrapCommand({ node, profile: spec.profile, token }, snapshot, tools)
  // The caller's readings took time, in which the same command may have begun or ended a copy.
  const latest = yield* snapshotOf(group, tools)
  yield* checkPhase(latest)
  if (latest.status.registered?.id !== registered?.id) return yield* changedMeanwhile(group)
  const [identity, voids] = [{ ...first.identity, isRecovered: true }, withId(spec, first.spec.id, []).voided]
  return {
    ...wanted,
    command: { ...first, identity, ...asRecorded({ ...spec, tenancy: resumed(spec.tenancy) }), voids }
  } satisfies Copy
})

const running = (spec: GroupSpec): GroupSpec => withSettings(spec, { tenancy: resumed(spec.tenancy) })

/** The change to the registry that commits the copy. */
export const committing =
  ({ command, snapshot: { cluster, status }, spec }: Copy, source: string | undefined) =>
  (entry: RegistryEntry) =>
    entry.group?.id === status.registered?.id &&
    entry.deletions?.some(({ ids }) => ids.includes(spec.id)) !== true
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

/** Tells a node whether the registry has its copy's id. A refusal is written first, so that no uncertain commit can take effect afterwards. */
export const settleCopy = Effect.fnUntraced(function* (
  { group, id, node }: ReturnType<typeof pendingCopies>[number],
  registry: Registry,
  { nodes, reports, token = 0 }: GroupTools
) {
  yield* registry.change(group, (entry) => Effect.succeed(entry.group?.id === id ? entry : { ...entry }))
  yield* nodes.endRecovery(node, { token, id, isCommitted: registry.entries.get(group)?.group?.id === id })
  yield* reports.refresh(node, group)
})
