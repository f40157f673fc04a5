/** Replaces a group's spec in the registry with a tombstone, and tells the nodes. */
import { listed, plural } from "@coterie/election/rules"
import { Effect, Schedule } from "effect"

import type { DeleteRequest } from "../model/coordinatorCalls.ts"
import { union, withTombstone } from "../model/core/groupIds.ts"
import { noSuchGroup } from "../model/errors.ts"
import type { RegistryEntry } from "../model/RegistryEntry.ts"
import type { GroupChange } from "../model/responses.ts"
import { type ActiveRound, type GroupTools, refreshNodes, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { nodeOfMember, responds } from "../state/core/ClusterState.ts"
import type { GroupSnapshot } from "../state/core/groupStatus.ts"
import { awaitedBy, holdersOf } from "../state/core/tombstones.ts"
import { checkId, registryFor } from "./preconditions.ts"

export const deleteGroup = Effect.fnUntraced(function* (request: DeleteRequest, round: ActiveRound) {
  const { by, dryRun = false, group, purge = false } = request
  const { tools } = round
  const registry = yield* registryFor(group, round)
  let preview: GroupChange | undefined
  const remove = Effect.fnUntraced(function* (entry: RegistryEntry) {
    const { id, tombstone } = tombstoneOf(entry, yield* snapshotOf(group, tools))
    if (id === undefined)
      return entry.deletions === undefined && request.id === undefined && !purge ? yield* noSuchGroup(group) : entry
    yield* checkId(request, [id])
    const sentence = `this stops all replicas of group ${group}, and ${purge ? "deletes all of its data at once" : "gives up all of its data"}`
    preview = { group, id, isDone: false, sentences: [sentence] }
    return dryRun ? entry : withTombstone(entry, tombstone)
  })
  yield* registry.change(group, remove)
  if (dryRun && preview !== undefined) return preview
  if (dryRun && purge)
    return {
      group,
      isDone: false,
      sentences: [`this deletes all that the nodes still keep of the former group ${group}`]
    }
  if (preview !== undefined) yield* announce(`${group}: ${by} deleted it`)
  const awaited = yield* spreadDeletion(group, tools)
  const rest = `${plural(awaited.length, "node")} may still have a replica, which is removed later: ${listed(awaited)}`
  const sentences = [`group ${group} is deleted`, ...(awaited.length === 0 ? [] : [rest])]
  if (purge) sentences.push(yield* purgeEverywhere(group, awaited, tools))
  return { group, id: preview?.id, isDone: true, sentences } satisfies GroupChange
})

/** A node that has yet to remove its replica has nothing to purge. */
const purgeEverywhere = Effect.fnUntraced(function* (group: string, awaited: ReadonlyArray<string>, tools: GroupTools) {
  const nodes = [...(yield* tools.cluster).nodes.values()].filter(({ isListed }) => isListed)
  const left = yield* Effect.filter(
    nodes,
    (node) =>
      responds(node) && !awaited.includes(node.id)
        ? Effect.isFailure(tools.nodes.purge(node.id, { group, token: tools.token ?? 0 }))
        : Effect.succeed(true),
    { concurrency: "unbounded" }
  )
  return left.length === 0
    ? "its space is free; its backups stay until they expire"
    : `its data may still be on ${listed(left.map(({ id }) => id))}; repeat the command once an agent responds there`
})

/** A leftover of a group that the registry does not know can be deleted too. */
const tombstoneOf = ({ group }: RegistryEntry, { status, cluster }: GroupSnapshot) => {
  const reported = status.replicas.flatMap(({ spec }) => spec?.id ?? [])
  const { earlier, founding, port, id = reported.toSorted()[0] } = group ?? {}
  const voters = ((status.identity ?? status.latestIdentity)?.voters ?? []).flatMap(
    (one) => nodeOfMember(one, cluster.nodes) ?? []
  )
  // If no node that responds knows the group, it may be on any of the others.
  const unknown = voters.length === 0 && founding === undefined
  const unreachable = [...cluster.nodes.values()].flatMap((node) => (unknown && !responds(node) ? [node.id] : []))
  const tombstone = {
    port,
    ids: union(id === undefined ? [] : [id], earlier?.ids ?? [], reported),
    nodes: union(holdersOf(status, cluster), earlier?.nodes ?? [], founding ? [founding.node] : [], unreachable),
    voters: founding === undefined ? union(voters, unreachable) : []
  }
  return { id, tombstone }
}

/** Tells every node, and waits a while for those that respond. Returns the nodes that have yet to obey. */
const spreadDeletion = Effect.fnUntraced(function* (group: string, tools: GroupTools) {
  const awaited = Effect.map(tools.cluster, (now) => {
    const deletions = now.entries?.get(group)?.deletions ?? []
    const all = union(...deletions.map((tombstone) => awaitedBy(tombstone, group, now)))
    return { all, live: all.filter((id) => responds(now.nodes.get(id))) }
  })
  yield* refreshNodes(group, tools)
  yield* Effect.tap(awaited, ({ live }) => refreshNodes(group, tools, live)).pipe(
    Effect.repeat({ until: ({ live }) => live.length === 0, schedule: Schedule.spaced("250 millis") }),
    Effect.timeoutOption("20 seconds")
  )
  return (yield* awaited).all
})
