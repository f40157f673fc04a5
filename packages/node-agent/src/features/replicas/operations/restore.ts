/**
 * Replaces a group's data with a backup. It is a recovery with another source, which also stops the old voters before
 * its commit.
 */
import { listed } from "@coterie/election/rules"
import { Effect, Fiber, Option } from "effect"

import { messageOf } from "../../../system/attempt.ts"
import type { RestoreRequest } from "../model/coordinatorCalls.ts"
import { union } from "../model/core/groupIds.ts"
import { refuse } from "../model/errors.ts"
import type { GroupChange } from "../model/responses.ts"
import { type ActiveRound, type GroupTools, refreshNodes, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import type { Registry } from "../registry/Registry.ts"
import { runsProfile } from "../scheduler/core/filters.ts"
import { responds } from "../state/core/ClusterState.ts"
import type { GroupSnapshot } from "../state/core/groupStatus.ts"
import { checkPhase, committing, type Copy, replyTimeout, planCopy, settleCopy, unsettled } from "./copies.ts"
import { replicasToStop, whyStillServing } from "./core/oldVoters.ts"
import { checkId, registryFor, tokenToAct } from "./preconditions.ts"

export const restoreGroup = Effect.fnUntraced(function* (request: RestoreRequest, round: ActiveRound) {
  const { by, from, group, node } = request
  const { tools } = round
  const registry = yield* registryFor(group, round)
  const token = yield* tokenToAct(round)
  yield* refreshNodes(group, tools)
  const snapshot = yield* snapshotOf(group, tools)
  const spec = yield* checkRequest(request, snapshot)
  const source = from._tag === "Listed" ? from.name : "the given file"
  const sentences = [
    `a restore replaces the data of group ${group} with ${source}, under a new id and at the same address`,
    "this gives up every write since that backup",
    "Coterie stops the old replicas, and keeps their data until you discard them",
    "afterwards, restart the clients that watch or cache the group's data"
  ]
  if (request.dryRun === true) return { group, id: spec.id, isDone: false, sentences } satisfies GroupChange

  const copy = yield* planCopy({ node, snapshot, spec }, token, tools)
  const restore = buildAndCommit(request, copy, registry, tools).pipe(
    Effect.tap((warnings) => announce([`${group}: ${by} restored it from ${source}`, ...warnings].join("; "))),
    Effect.tapError(({ message }) => announce(`${group}: ${message}`))
  )
  const warnings = yield* Effect.timeoutOption(Fiber.join(yield* registry.track(copy.command, restore)), replyTimeout)
  const outcome = Option.getOrElse(warnings, () => [`${node} is still restoring the backup`])
  return {
    group,
    id: copy.command.spec.id,
    isDone: Option.isSome(warnings),
    sentences: [...sentences, ...outcome]
  }
})

const checkRequest = Effect.fnUntraced(function* (request: RestoreRequest, snapshot: GroupSnapshot) {
  const { from, group, id, node } = request
  const { nodes } = snapshot.cluster
  const spec = snapshot.status.registered
  if (spec === undefined)
    return yield* refuse(
      `the registry has no group ${group}; coterie group create ${group} --from FILE creates it from a backup`
    )
  if (id !== undefined && id === spec.earlier?.ids.at(-1))
    return yield* refuse(
      `group ${group} has been restored or recovered since the dry run, perhaps by an earlier attempt of this request; check its data`
    )
  yield* Effect.andThen(checkId(request, [spec.id]), checkPhase(snapshot))
  // Any of them may coordinate next, and must then let the old voters run again.
  const unable = [...nodes.values()].filter((one) => responds(one) && one.held === undefined).map((one) => one.id)
  if (unable.length > 0)
    return yield* refuse(
      `${listed(unable)} cannot let a stopped voter run again; give the custom host there founder.resume`
    )
  if (!runsProfile(nodes.get(node), spec.profile))
    return yield* refuse(`${node} cannot run the profile ${spec.profile}; send the file to another agent`)
  if (from._tag === "Listed") yield* checkSource(request, from.name, spec.source)
  yield* checkStopped(request, replicasToStop(snapshot), snapshot)
  return spec
})

/**
 * A repeated command must not give up the writes since its first run. Two sources are the same backup if they share a
 * name or a hash.
 */
const checkSource = ({ again, group }: RestoreRequest, source: string, latest: string | undefined) =>
  source.split("\n").some((line) => latest?.split("\n").includes(line) === true) && again !== true
    ? Effect.fail(
        refuse(
          `group ${group} has been restored from this backup already; to give up all writes since then, add --again`
        )
      )
    : Effect.void

const checkStopped = ({ votersGone }: RestoreRequest, ...reading: Parameters<typeof whyStillServing>) => {
  const problem = votersGone === true ? undefined : whyStillServing(...reading)
  return problem === undefined ? Effect.void : Effect.fail(refuse(problem))
}

const buildAndCommit = Effect.fnUntraced(function* (
  request: RestoreRequest,
  copy: Copy,
  registry: Registry,
  tools: GroupTools
) {
  const { command, node, spec } = copy
  const { group, token } = command
  const { id } = command.spec
  let involved: ReadonlyArray<string> = [node]
  /** Returns the nodes that have stored the outcome. The rounds go on telling the others. */
  const settle = Effect.suspend(() =>
    Effect.filter(involved, (one) => Effect.isSuccess(settleCopy({ group, id, node: one }, registry, tools)), {
      concurrency: "unbounded"
    })
  )
  const checkCopy = Effect.gen(function* () {
    yield* refreshNodes(group, tools)
    if ((yield* tools.cluster).nodes.get(node)?.copies?.some((one) => one.id === id) !== true)
      return yield* refuse(`${node}, which has the restored data, does not respond`)
  })
  const attempt = Effect.gen(function* () {
    const { source, warnings } = yield* Effect.mapError(
      tools.nodes.restoreCopy(node, { command, from: request.from }),
      (failure) => refuse(`on ${node}, ${messageOf(failure)}`)
    )
    yield* checkSource(request, source, spec.source)
    // Only a write to the registry lets stopped voters run again, so one must succeed before they stop.
    yield* Effect.andThen(
      registry.change(group, (entry) => Effect.succeed({ ...entry })),
      checkCopy
    )
    const snapshot = yield* snapshotOf(group, tools)
    const old = replicasToStop(snapshot)
    yield* checkStopped(request, old, snapshot)
    involved = union(
      involved,
      old.map((one) => one.node)
    )
    const stopped = yield* Effect.filter(
      old,
      (one) => Effect.isSuccess(tools.nodes.hold(one.node, { token, group, id, name: one.name })),
      { concurrency: "unbounded" }
    )
    yield* Effect.andThen(checkStopped(request, stopped, snapshot), checkCopy)
    yield* registry.change(group, committing(copy, source))
    return warnings
  })
  const warnings = yield* Effect.catchTag(attempt, "GroupChangeRefused", ({ message }) =>
    Effect.andThen(settle, refuse(`nothing was restored: ${message}`))
  )
  yield* refreshNodes(group, tools)
  if (!(yield* settle).includes(node)) return yield* unsettled("restore", copy)
  yield* tools.records.store(snapshotOf(group, tools))
  return warnings
})
