/** Changes a group's number of replicas in the registry. */
import { Effect } from "effect"

import { noSuchGroup } from "../model/errors.ts"
import type { RegistryEntry } from "../model/RegistryEntry.ts"
import type { GroupChange } from "../model/responses.ts"
import type { ActiveRound } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { checkCount, enoughNodes, registryFor } from "./preconditions.ts"

export const resizeGroup = Effect.fnUntraced(function* (
  { by, group, replicas }: { readonly group: string; readonly replicas: number; readonly by: string },
  round: ActiveRound
) {
  const registry = yield* registryFor(group, round)
  yield* checkCount(replicas)
  const resize = Effect.fnUntraced(function* (entry: RegistryEntry) {
    if (entry.group === undefined) return yield* noSuchGroup(group)
    if (entry.group.replicas === replicas) return entry
    if (replicas > entry.group.replicas)
      yield* enoughNodes(replicas, entry.group.profile, yield* round.tools.cluster)
    return { ...entry, group: { ...entry.group, replicas, revision: (entry.group.revision ?? 0) + 1 } }
  })
  yield* registry.change(group, resize)
  yield* announce(`${group}: ${by} set it to ${replicas} replicas`)
  const sentences = [`group ${group} should have ${replicas} replicas`]
  return { group, id: registry.entries.get(group)?.group?.id, isDone: true, sentences } satisfies GroupChange
})
