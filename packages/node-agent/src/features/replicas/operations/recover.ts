/**
 * Recovers a group of the registry. The survivor's node builds a copy first, and one write to the registry then commits
 * the copy's id.
 */
import type { Membership } from "@coterie/membership"
import { Effect, Fiber, Option } from "effect"

import type { LeaderUnavailable, NotThere } from "../../../api/problems.ts"
import type { EventLog } from "../../../runtime/events/EventLog.ts"
import type { ReplicaRequest } from "../model/coordinatorCalls.ts"
import { settingsIn } from "../model/core/groupSettings.ts"
import { isRecoverySource } from "../model/core/lifecycle/codec.ts"
import { isOutsider } from "../model/core/lifecycle/endedIds.ts"
import type { ReportedReplica } from "../model/core/lifecycle/ReplicaState.ts"
import { type GroupChangeRefused, refuse } from "../model/errors.ts"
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
import type { CoordinatedGroup, GroupSnapshot } from "../state/core/groupStatus.ts"
import { acceptRecovery } from "./acceptRecovery.ts"
import { checkPhase, committing, type Copy, replyTimeout, planCopy, settleCopy, unsettled } from "./copies.ts"
import { recoverFrom } from "./core/commandLines.ts"
import { mayHaveBeenSource } from "./core/earlierRecoveries.ts"
import { bootstrapOn } from "./create.ts"
import { checkedSnapshot, idOf, tokenToAct } from "./preconditions.ts"
import { nameSurvivor, survivorOn, whatIsGivenUp } from "./survivors.ts"

export const recoverGroup = Effect.fnUntraced(function* (
  request: ReplicaRequest,
  round: ActiveRound
): Effect.fn.Return<GroupChange, GroupChangeRefused | LeaderUnavailable | NotThere, EventLog | Membership> {
  const { group } = request
  const { tools } = round
  const { registry } = round.tools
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
  const { by, group } = request
  const { cluster, status } = snapshot
  const { tools } = round
  yield* checkPhase(snapshot)
  const survivor = yield* survivorOn(request, snapshot)
  const { name, node } = survivor
  const spec = specOf(survivor, status)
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

  const copy = yield* planCopy({ node, snapshot, spec }, token, tools)
  const command = { ...copy.command, survivor: name }
  const { id } = copy.command.spec
  const recovery = buildAndCommit({ ...copy, command }, hadQuorum, registry, tools).pipe(
    Effect.tap(announce(`${group}: ${by} recovered it from ${node}`)),
    Effect.tapError(({ message }) => announce(`${group}: ${message}`))
  )
  const warnings = yield* Effect.timeoutOption(Fiber.join(yield* registry.track(command, recovery)), replyTimeout)
  const outcome = Option.getOrElse(warnings, () => [`${node} is still copying the data of ${name}`])
  return { ...change, id, isDone: Option.isSome(warnings), sentences: [...sentences, ...outcome] }
})

/** The response to a request may be lost after its commit. */
const hasLedTo = ({ id, replica }: ReplicaRequest, { earlier, source }: GroupSpec): boolean =>
  source !== undefined && replica === source && id === earlier?.ids.at(-1)

/** A replica that the registry omits brings its own spec. */
const specOf = ({ record, spec }: ReportedReplica, { registered }: CoordinatedGroup): GroupSpec =>
  registered ?? {
    id: spec?.id ?? "",
    profile: spec?.profile ?? "default",
    replicas: 3,
    ...settingsIn(record)
  }

/** A repeated command must not go back to the data from before its first run. */
const checkSource = (request: ReplicaRequest, survivor: ReportedReplica, spec: GroupSpec, hadQuorum: boolean) => {
  const { group, name, node, record } = survivor
  // The registry knows only the latest source. A node knows all of its own, once it has heard of the commit.
  const isRepeat = spec.source === name || isRecoverySource(record) || mayHaveBeenSource(survivor, spec)
  // The recovered replica may have moved on, so that the node has only the old one.
  const needsName = request.node !== name && (hadQuorum || isOutsider(survivor, spec))
  if (!needsName && (!isRepeat || request.again === true)) return Effect.void
  const line = `${recoverFrom(group, name)}${isRepeat ? " --again" : ""}`
  return Effect.fail(
    refuse(
      `group ${group} has gone on without ${name}, the replica on ${node}; to go back to its data and give up all later writes, run ${line}`
    )
  )
}

const hasQuorum = Effect.fnUntraced(function* (group: string, tools: GroupTools) {
  const snapshot = yield* snapshotOf(group, tools)
  return (
    snapshot.status.registered !== undefined && (yield* Effect.isSuccess(readGroup(readingRequest(snapshot), tools)))
  )
})

const buildAndCommit = Effect.fnUntraced(function* (
  copy: Copy,
  hadQuorum: boolean,
  registry: Registry,
  tools: GroupTools
) {
  const { command, node } = copy
  const { group, survivor: source } = command
  const { id } = command.spec
  const settle = Effect.isSuccess(settleCopy({ group, id, node }, registry, tools))
  const checkStillLost = Effect.gen(function* () {
    yield* refreshNodes(group, tools)
    if (!hadQuorum && (yield* hasQuorum(group, tools))) return yield* refuse(`group ${group} has regained its quorum`)
  })
  const attempt = Effect.gen(function* () {
    const warnings = yield* Effect.tap(bootstrapOn(node, command, tools), checkStillLost)
    yield* registry.change(group, committing(copy, source), checkStillLost)
    return warnings
  })
  const warnings = yield* Effect.catchTag(attempt, "GroupChangeRefused", ({ message }) =>
    Effect.andThen(settle, refuse(`the recovery has failed, and ${source} keeps its data: ${message}`))
  )
  // The old replicas stop before the copy serves.
  yield* refreshNodes(group, tools)
  if (!(yield* settle)) return yield* unsettled("recovery", copy)
  yield* tools.records.store(snapshotOf(group, tools))
  return warnings
})
