/** Recovers a group of the registry. The survivor's node builds a copy first, and one write to the registry then commits the copy's id. */
import type { Membership } from "@coterie/membership"
import { Effect, Fiber, Option } from "effect"

import { LeaderUnavailable, type NotThere } from "../../../api/problems.ts"
import type { EventLog } from "../../../runtime/events/EventLog.ts"
import type { ReplicaRequest } from "../model/coordinatorCalls.ts"
import { isOutsider, withId } from "../model/core/groupIds.ts"
import { type GroupChangeRefused, refuse } from "../model/errors.ts"
import type { BootstrapCommand } from "../model/nodeCalls.ts"
import type { GroupSpec } from "../model/RegistryEntry.ts"
import type { GroupChange } from "../model/responses.ts"
import { readingRequest } from "../reconciler/core/facts.ts"
import {
  type ActiveRound,
  type GroupTools,
  refreshNodes,
  type RegistryKeeper,
  snapshotOf
} from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { readGroup } from "../reconciler/takeStep.ts"
import type { Registry } from "../registry/Registry.ts"
import { runsProfile } from "../scheduler/core/filters.ts"
import { isBootstrapping, type ReportedReplica } from "../state/core/ClusterState.ts"
import { groupPhase, type pendingCopies } from "../state/core/groupPhase.ts"
import type { GroupSnapshot, GroupStatus } from "../state/core/groupStatus.ts"
import { holdersOf } from "../state/core/tombstones.ts"
import { acceptRecovery } from "./acceptRecovery.ts"
import { recoverFrom } from "./core/commandLines.ts"
import { bootstrapCommand, bootstrapOn } from "./create.ts"
import { checkedSnapshot, idOf, tokenToAct } from "./preconditions.ts"
import { nameSurvivor, survivorOn, whatIsGivenUp } from "./survivors.ts"

/** Less than the timeout of the call. A longer recovery goes on without its caller. */
const patience = "25 seconds"

export const recoverGroup = Effect.fnUntraced(function* (
  request: ReplicaRequest,
  round: ActiveRound
): Effect.fn.Return<GroupChange, GroupChangeRefused | LeaderUnavailable | NotThere, EventLog | Membership> {
  const [{ group }, { tools }, { registry }] = [request, round, round.tools]
  const current = registry?.entries.get(group)?.group
  if (current !== undefined && hasLedTo(request, current))
    return {
      group,
      id: current.id,
      replica: current.source,
      isDone: true,
      sentences: [`the recovery of ${group} is committed already`]
    }
  const snapshot = yield* checkedSnapshot(request, tools)
  const { status } = snapshot
  if (registry === undefined || (status.registered === undefined && status.wanted !== undefined))
    return yield* acceptRecovery(request, snapshot, tools)
  if (request.node === undefined) return yield* nameSurvivor(snapshot, tools)
  return yield* recoverFromCopy(request, snapshot, registry, round)
})

const recoverFromCopy = Effect.fnUntraced(function* (
  request: ReplicaRequest,
  snapshot: GroupSnapshot,
  registry: RegistryKeeper,
  round: ActiveRound
) {
  const [{ by, group }, { cluster, status }, { tools }] = [request, snapshot, round]
  yield* checkPhase(snapshot)
  const survivor = yield* survivorOn(request, snapshot)
  const [{ name, node }, spec] = [survivor, specOf(survivor, status)]
  const change = { group, id: idOf(status), replica: name }
  const hadQuorum = yield* hasQuorum(group, tools)
  if (hadQuorum && status.identity?.members.includes(name) === true && !status.conflicts.has(name))
    return {
      ...change,
      isDone: true,
      sentences: [`group ${group} has a quorum, and ${name} belongs to it, so there is nothing to recover`]
    }
  yield* checkSource(request, survivor, spec, hadQuorum)
  const token = yield* tokenToAct(round)
  if (!runsProfile(cluster.nodes.get(node), spec.profile))
    return yield* refuse(`${node} cannot run the profile ${spec.profile}; check its replicas.profiles`)
  const sentences = yield* whatIsGivenUp(name, snapshot, tools)
  if (request.dryRun === true) return { ...change, isDone: false, sentences }

  const first = yield* bootstrapCommand({ node, profile: spec.profile, token }, snapshot, tools)
  const { id } = first.spec
  const identity = { ...first.identity, isRecovered: true }
  const command = {
    ...first,
    identity,
    survivor: name,
    wanted: spec.replicas,
    voids: withId(spec, id, []).voided
  }
  // The readings above took time, in which the same command may have begun or ended a recovery.
  const latest = yield* snapshotOf(group, tools)
  yield* checkPhase(latest)
  if (latest.status.registered?.id !== status.registered?.id) return yield* changedMeanwhile(group)
  const recovery = buildAndCommit({ command, hadQuorum, node, snapshot, spec }, registry, tools).pipe(
    Effect.tap(announce(`${group}: ${by} recovered it from ${node}`)),
    Effect.tapError(({ message }) => announce(`${group}: ${message}`))
  )
  const warnings = yield* Effect.timeoutOption(Fiber.join(yield* registry.track(command, recovery)), patience)
  const outcome = Option.getOrElse(warnings, () => [`${node} is still copying the data of ${name}`])
  return { ...change, id, isDone: Option.isSome(warnings), sentences: [...sentences, ...outcome] }
})

/** The response to a request may be lost after its commit. */
const hasLedTo = ({ id, replica }: ReplicaRequest, { earlier, source }: GroupSpec): boolean =>
  source !== undefined && replica === source && id === earlier?.ids.at(-1)

/** A replica that the registry omits brings its own spec. */
const specOf = ({ record, spec }: ReportedReplica, { registered }: GroupStatus): GroupSpec =>
  registered ?? { id: spec?.id ?? "", profile: spec?.profile ?? "default", replicas: record?.wanted ?? 3 }

const changedMeanwhile = (group: string) => refuse(`group ${group} has been deleted or recovered meanwhile`)

const checkPhase = Effect.fnUntraced(function* ({ cluster, status }: GroupSnapshot) {
  const [{ group }, phase] = [status, groupPhase(status, cluster)]
  // A copy that its node cannot remove must not block the next attempt.
  if (phase === "Recovering" && isBootstrapping(group, cluster))
    return yield* refuse(
      `a recovery of ${group} is under way; coterie group show ${group} shows the progress`
    )
  if (status.registered?.founding !== undefined && phase !== "Ready")
    return yield* refuse(`group ${group} has never been ready; repeat coterie group create, or delete it`)
})

/** A repeated command must not go back to the data from before its first run. */
const checkSource = (
  request: ReplicaRequest,
  survivor: ReportedReplica,
  spec: GroupSpec,
  hadQuorum: boolean
) => {
  const { group, name, node, record } = survivor
  // Earlier releases record no source, so any replica that they have voided may have been one.
  const mayBeSource = spec.source === undefined && spec.voided?.includes(survivor.spec?.id ?? "") === true
  const wasSource = spec.source === name || record?.wasSource === true || mayBeSource
  // The recovered replica may have moved on, so that the node has only the old one.
  const needsName = request.node !== name && (hadQuorum || isOutsider(survivor, spec))
  if (!needsName && (!wasSource || request.again === true)) return Effect.void
  const line = `${recoverFrom(group, name)}${wasSource ? " --again" : ""}`
  return Effect.fail(
    refuse(
      `group ${group} has gone on without ${name}, the replica on ${node}; to go back to its data and give up all later writes, run ${line}`
    )
  )
}

const hasQuorum = Effect.fnUntraced(function* (group: string, tools: GroupTools) {
  const snapshot = yield* snapshotOf(group, tools)
  return (
    snapshot.status.registered !== undefined &&
    (yield* Effect.isSuccess(readGroup(readingRequest(snapshot), tools)))
  )
})

interface Recovery {
  readonly command: BootstrapCommand
  readonly node: string
  /** These three are from before the copy. */
  readonly spec: GroupSpec
  readonly snapshot: GroupSnapshot
  readonly hadQuorum: boolean
}

const buildAndCommit = Effect.fnUntraced(function* (
  recovery: Recovery,
  registry: Registry,
  tools: GroupTools
) {
  const {
    command,
    hadQuorum,
    node,
    snapshot: { cluster, status },
    spec
  } = recovery
  const [{ group, survivor: source }, { id }] = [command, command.spec]
  const settle = Effect.isSuccess(settleCopy({ group, id, node }, registry, tools))
  // An agent of an earlier release waits for no commit, and cannot take its copy back.
  const awaitsCommit = cluster.nodes.get(node)?.copies !== undefined
  const checkStillLost = Effect.gen(function* () {
    yield* refreshNodes(group, tools)
    if (!hadQuorum && awaitsCommit && (yield* hasQuorum(group, tools)))
      return yield* refuse(`group ${group} has regained its quorum`)
  })
  const attempt = Effect.gen(function* () {
    const warnings = yield* Effect.tap(bootstrapOn(node, command, tools), checkStillLost)
    yield* registry.change(
      group,
      (entry) =>
        entry.group?.id === status.registered?.id &&
        entry.deletions?.some(({ ids }) => ids.includes(spec.id)) !== true
          ? Effect.succeed({
              ...entry,
              group: { ...withId(entry.group ?? spec, id, holdersOf(status, cluster)), source }
            })
          : Effect.fail(changedMeanwhile(group)),
      checkStillLost
    )
    return warnings
  })
  const warnings = yield* Effect.catchTag(attempt, "GroupChangeRefused", ({ message }) =>
    Effect.andThen(settle, refuse(`the recovery has failed, and ${source} keeps its data: ${message}`))
  )
  // The old replicas stop before the copy serves.
  yield* refreshNodes(group, tools)
  if (!(yield* settle) && awaitsCommit) {
    const detail = `the recovery is committed, but ${group} serves only once ${node} has stored that; check its agent and its disk`
    return yield* new LeaderUnavailable({ detail, mayTakeEffect: true })
  }
  yield* tools.records.store(yield* snapshotOf(group, tools))
  return warnings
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
