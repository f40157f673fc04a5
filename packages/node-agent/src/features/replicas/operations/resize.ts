/** Changes a group's number of replicas or its port in the registry. */
import { Effect } from "effect"

import type { SetRequest } from "../model/coordinatorCalls.ts"
import { noSuchGroup } from "../model/errors.ts"
import type { RegistryEntry } from "../model/RegistryEntry.ts"
import type { GroupChange } from "../model/responses.ts"
import { type ActiveRound, refreshNodes, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { checkCount, enoughNodes, registryFor } from "./preconditions.ts"

export const resizeGroup = Effect.fnUntraced(function* (
  { by, group, port, replicas }: SetRequest,
  round: ActiveRound
) {
  const [registry, { tools }] = [yield* registryFor(group, round), round]
  if (replicas !== undefined) yield* checkCount(replicas)
  const change = Effect.fnUntraced(function* (entry: RegistryEntry) {
    const before = entry.group
    if (before === undefined) return yield* noSuchGroup(group)
    const after = { ...before, replicas: replicas ?? before.replicas, port: port ?? before.port }
    if (after.replicas === before.replicas && after.port === before.port) return entry
    if (after.replicas > before.replicas)
      yield* enoughNodes(after.replicas, before.profile, yield* tools.cluster)
    if (after.port !== before.port) yield* registry.claimPort({ group, port }, yield* tools.cluster)
    return { ...entry, group: { ...after, revision: (before.revision ?? 0) + 1 } }
  })
  yield* registry.change(group, change)
  if (port !== undefined) {
    yield* refreshNodes(group, tools)
    yield* tools.records.store(yield* snapshotOf(group, tools))
  }
  const wanted = [
    ...(replicas === undefined ? [] : [`${replicas} replicas`]),
    ...(port === undefined ? [] : [`port ${port}`])
  ].join(" and ")
  yield* announce(`${group}: ${by} set it to ${wanted}`)
  const sentences = [`group ${group} should have ${wanted}`]
  return { group, id: registry.entries.get(group)?.group?.id, isDone: true, sentences } satisfies GroupChange
})
