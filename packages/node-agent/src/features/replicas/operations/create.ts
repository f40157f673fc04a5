/**
 * Founds a group, empty or from a backup. One node starts a single replica under a new id, and the ordinary repair of
 * missing voters grows it.
 *
 * A founding can stop halfway, and nobody may be able to tell how far it came. Say n1 is told to start the first
 * replica, and then stops responding. Waiting for n1 could take for ever. But if n2 simply began again and n1 returned,
 * two clusters would have the same name, and clients could write to both. These rules prevent that:
 *
 * - The registry gets the id and the first node (`founding`) before any node gets an order. So the next coordinator
 *   finds every attempt, and a repeated request starts nothing unless the attempt has stalled.
 * - No client is sent to the group before it is ready, which is when a majority of the wanted voters is first
 *   confirmed. The coordinator then clears `founding`, and the nodes store the number of replicas, which lets clients
 *   in. Until then, giving an attempt up loses no client's write.
 * - Each attempt has its own id. The write that begins the attempt on n2 also leaves a tombstone for n1's id, so n1
 *   removes its replica when it returns. That tombstone is marked as abandoned, and spares a replica that has been
 *   ready: the registry may be out of date.
 *
 * The coordinator begins a stalled empty founding again by itself (`keepRegistry.ts`): after 15 s if the order seems to
 * be lost, and otherwise after `replaceAfter`. It cannot do that with a backup, because only the agent that received
 * the file had it. That agent gets the order as its response, builds the replica, and reports to `endRestore`. If it
 * dies, the operator gives the file again.
 *
 * `node/bootstrap.ts` builds the first replica, `state/core/groupPhase.ts` says how far a founding has come, and
 * `core/followEntry.ts` ends it.
 */
import { fewOf, listed } from "@coterie/election/rules"
import { replicaName } from "@coterie/rebalancer/replicas"
import { Effect, Random } from "effect"

import { isGroupName } from "../../../core/isGroupName.ts"
import { messageOf } from "../../../system/attempt.ts"
import type { CreateRequest } from "../model/coordinatorCalls.ts"
import { union, withTombstone } from "../model/core/groupIds.ts"
import { resumed, tenancyKey } from "../model/core/groupSettings.ts"
import { newIdentity } from "../model/core/identity.ts"
import { powerCutRemedy } from "../model/core/powerCutRemedy.ts"
import { refuse } from "../model/errors.ts"
import type { BootstrapCommand } from "../model/nodeCalls.ts"
import type { GroupSpec, RegistryEntry } from "../model/RegistryEntry.ts"
import { type ActiveRound, type GroupTools, refreshNodes, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { whyUnable } from "../scheduler/core/explainTargets.ts"
import { possibleFounders, programOf } from "../scheduler/core/versions.ts"
import { groupPhase } from "../state/core/groupPhase.ts"
import type { GroupSnapshot } from "../state/core/groupStatus.ts"
import { holdersOf, nameHeldBy } from "../state/core/tombstones.ts"
import { deleteLine } from "./core/commandLines.ts"
import { checkCount, enoughNodes, registryFor, tokenToAct } from "./preconditions.ts"

const groupsMax = 1000

/** The order for a first replica on the node, under an id that supersedes every earlier one of the name. */
export const bootstrapCommand = Effect.fnUntraced(function* (
  { node, profile, token }: { readonly node: string; readonly profile: string; readonly token: number },
  { status }: GroupSnapshot,
  tools: GroupTools
) {
  const name = replicaName(node, yield* Random.nextIntBetween(0, 2 ** 32 - 1))
  const alone = { voters: [name], members: [name], addresses: [] }
  const identity = newIdentity(alone, status.latestIdentity, yield* tools.records.origin)
  const spec = { id: identity.id, profile }
  return { token, group: status.group, name, spec, identity } satisfies BootstrapCommand
})

/** `stalled` is the id of a founding that the coordinator begins again by itself. */
export const createGroup = Effect.fnUntraced(function* (request: CreateRequest, round: ActiveRound, stalled?: string) {
  const { backupAt, by, dryRun, group, profile, replicas, tenancy } = request
  const { tools } = round
  const registry = yield* registryFor(group, round)
  if (!isGroupName(group))
    return yield* refuse(
      `a group's name has 1 to 63 lower-case letters, digits and inner hyphens, such as acme-1, not ${JSON.stringify(group)}`
    )
  yield* checkCount(replicas)
  const token = yield* tokenToAct(round)
  let founded: { readonly node: string; readonly order: BootstrapCommand } | undefined
  const begin = Effect.fnUntraced(function* (entry: RegistryEntry) {
    // The coordinator does not run a founding from a backup, so only the first node knows whether one is under way.
    const first = entry.group?.founding?.node
    if (first !== undefined) yield* refreshNodes(group, tools, [first])
    const snapshot = yield* snapshotOf(group, tools)
    if (stalled !== undefined && entry.group?.id !== stalled) return entry
    if (yield* isRepeated(request, entry, snapshot)) return entry
    const node = yield* chooseFirstNode(request, snapshot, round)
    const port = yield* registry.claimPort({ ...request, port: request.port ?? entry.group?.port }, snapshot.cluster)
    if (dryRun === true) return entry
    const order = { ...(yield* bootstrapCommand({ node, profile, token }, snapshot, tools)), tenancy }
    founded = { node, order }
    const founding = { source: backupAt === undefined ? "empty" : "backup", node } as const
    const rest = entry.group === undefined ? entry : abandoning(entry, entry.group, snapshot)
    return { ...rest, group: { id: order.spec.id, replicas, profile, port, tenancy, founding } }
  })
  yield* registry.change(group, begin)
  const id = registry.entries.get(group)?.group?.id
  if (founded === undefined) {
    const isDone = id !== undefined && backupAt === undefined
    const sentence = `group ${group} ${isDone ? "exists already" : "can be created"}`
    return { group, id, isDone, sentences: [sentence], existed: isDone }
  }
  const { node, order } = founded
  const tellNodes = concernsAllNodes(registry.entries.get(group)) ? refreshNodes(group, tools) : Effect.void
  yield* backupAt === undefined
    ? registry.track(order, Effect.andThen(tellNodes, bootstrapOn(node, order, tools)))
    : tellNodes
  yield* announce(
    `${group}: ${by} ${backupAt === undefined ? "created it" : "began to restore it from a backup"} on ${node}`
  )
  const sentences = [`group ${group} begins on ${node}, with the id ${order.spec.id}`]
  return { group, id, isDone: true, sentences, order: backupAt === undefined ? undefined : order }
})

/**
 * All nodes must hear of the entry at once if they have to remove an earlier group of the name, or keep the group's
 * port free.
 */
const concernsAllNodes = ({ deletions, group }: RegistryEntry = {}): boolean =>
  deletions !== undefined || group?.port !== undefined

const checkFree = Effect.fnUntraced(function* (name: string, entry: RegistryEntry, { status, cluster }: GroupSnapshot) {
  const holders = nameHeldBy(name, entry, cluster)
  if (holders.length > 0)
    return yield* refuse(
      `the deleted group ${name} could still serve on ${listed(holders)}; start or decommission ${holders.length === 1 ? "that node" : "those nodes"}, or choose another name`
    )
  if (status.replicas.length > 0)
    return yield* refuse(`${fewOf(holdersOf(status, cluster))} may have replicas of ${name}; run ${deleteLine(name)}`)
  const count = [...(cluster.entries?.values() ?? [])].filter((one) => one.group !== undefined).length
  if (count >= groupsMax) return yield* refuse(`the registry is full at ${groupsMax} groups; delete one first`)
})

/** Whether the group exists as the request wants it. Fails if the name is taken in any other way. */
const isRepeated = Effect.fnUntraced(function* (request: CreateRequest, entry: RegistryEntry, snapshot: GroupSnapshot) {
  const { backupAt, group: name, profile, replicas } = request
  const { group } = entry
  const { status, cluster } = snapshot
  const remove = deleteLine(name)
  if (group === undefined) return yield* Effect.as(checkFree(name, entry, snapshot), false)
  if (group.founding !== undefined && groupPhase(status, cluster) === "Stalled") {
    if (group.founding.source === "empty" || backupAt !== undefined) return false
    return yield* refuse(`the restore of ${name} was cut off; give its file again with --from, or run ${remove}`)
  }
  if (backupAt !== undefined)
    return yield* refuse(`group ${name} exists, so nothing was restored; choose another name, or run ${remove}`)
  if ((request.port ?? group.port) !== group.port)
    return yield* refuse(`group ${name} exists, but not at port ${request.port}; coterie group set changes the port`)
  if (request.tenancy !== undefined && tenancyKey(request.tenancy) !== tenancyKey(resumed(group.tenancy)))
    return yield* refuse(`group ${name} exists, with another CA or limit; coterie group set changes those`)
  if (group.replicas === replicas && group.profile === profile) return true
  return yield* refuse(
    `group ${name} exists, with ${group.replicas} replicas and the profile ${group.profile}; coterie group set changes the number`
  )
})

const chooseFirstNode = Effect.fnUntraced(function* (
  request: CreateRequest,
  snapshot: GroupSnapshot,
  round: ActiveRound
) {
  const { backupAt, group, profile, replicas } = request
  const able = possibleFounders(yield* enoughNodes(replicas, profile, snapshot.cluster), request, snapshot.cluster)
  if (able.length === 0)
    return yield* refuse(
      `fewer than ${replicas} nodes have versions that can run together; give the profile ${profile} the same version on all nodes`
    )
  yield* requireDurable(able, profile, snapshot)
  if (backupAt !== undefined && !able.includes(backupAt))
    return yield* refuse(
      `${backupAt} cannot take a replica of the profile ${profile}; send the backup to the agent of ${listed(able.slice(0, 3), "or")}`
    )
  const places = yield* Effect.mapError(round.tools.placer.anew(group, { replicas, profile }, round), (error) =>
    refuse([error.message, ...whyUnable(profile, snapshot.cluster)].join("; "))
  )
  const placed = places.map(({ node }) => node).filter((node) => able.includes(node))
  const choices = placed.length > 0 ? placed : able
  // The choice is random, so that a node on which the last attempt has failed is not chosen every time.
  return backupAt ?? choices[yield* Random.nextIntBetween(0, choices.length - 1)] ?? ""
})

/** The later voters may go to any of these nodes, because a repair is never refused for this risk. */
const requireDurable = (able: ReadonlyArray<string>, profile: string, { cluster }: GroupSnapshot) => {
  const riskOn = (node: string) => programOf(cluster.nodes.get(node), profile)?.powerCutRisk
  const why = able.map(riskOn).find((one) => one !== undefined)
  if (why === undefined) return Effect.void
  const nodes = fewOf(able.filter((node) => riskOn(node) === why))
  return refuse(`a power cut could lose acknowledged writes on ${nodes}, because ${why}; ${powerCutRemedy(profile)}`)
}

const abandoning = (
  entry: RegistryEntry,
  { founding, id }: GroupSpec,
  { status, cluster }: GroupSnapshot
): RegistryEntry => {
  const nodes = union(holdersOf(status, cluster), founding === undefined ? [] : [founding.node])
  return withTombstone(entry, { ids: [id], nodes, voters: [], isAbandoned: true })
}

/** A restore that has failed leaves no group behind. Fails if the group is no longer the one that was restored. */
export const endRestore = Effect.fnUntraced(function* (
  { group, hasFailed, id }: { readonly group: string; readonly id: string; readonly hasFailed: boolean },
  round: ActiveRound
) {
  const registry = yield* registryFor(group, round)
  const node = registry.entries.get(group)?.group?.founding?.node
  if (node !== undefined) yield* round.tools.reports.refresh(node, group)
  yield* registry.change(group, (entry) =>
    Effect.map(snapshotOf(group, round.tools), (snapshot) =>
      hasFailed && entry.group?.id === id && entry.group.founding !== undefined
        ? abandoning(entry, entry.group, snapshot)
        : entry
    )
  )
  yield* registry.forget(group)
  if (registry.entries.get(group)?.group?.id !== id)
    return yield* refuse(`nothing was restored: group ${group} has been deleted or created again meanwhile`)
})

/** Returns the host's warnings. */
export const bootstrapOn = (node: string, command: BootstrapCommand, { nodes, reports }: GroupTools) =>
  nodes.found(node, command).pipe(
    Effect.mapError((failure) => refuse(`on ${node}, ${messageOf(failure)}`)),
    Effect.result,
    Effect.tap(reports.refresh(node, command.group)),
    Effect.flatMap(Effect.fromResult)
  )
