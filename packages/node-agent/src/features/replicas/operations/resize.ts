/** Changes a group's settings in the registry. */
import { formatBytes, listed } from "@coterie/election/rules"
import { Effect } from "effect"

import type { SetRequest } from "../model/coordinatorCalls.ts"
import { resumed, tenancyKey, withSettings } from "../model/core/groupSettings.ts"
import { noSuchGroup, refuse } from "../model/errors.ts"
import type { Tenancy } from "../model/records.ts"
import type { RegistryEntry } from "../model/RegistryEntry.ts"
import type { GroupChange } from "../model/responses.ts"
import { type ActiveRound, refreshNodes, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { usageOf } from "../tenants/core/limits.ts"
import { checkCount, enoughNodes, registryFor } from "./preconditions.ts"

export const resizeGroup = Effect.fnUntraced(function* (request: SetRequest, round: ActiveRound) {
  const { by, clientCa, group, maxBytes, port, replicas } = request
  const registry = yield* registryFor(group, round)
  const { tools } = round
  if (replicas !== undefined) yield* checkCount(replicas)
  if (typeof maxBytes === "number") yield* checkLimit(group, maxBytes, round)
  const change = Effect.fnUntraced(function* (entry: RegistryEntry) {
    const before = entry.group
    if (before === undefined) return yield* noSuchGroup(group)
    const tenancy = tenancyAfter(before.tenancy, request)
    const after = withSettings(before, {
      replicas: replicas ?? before.replicas,
      port: port ?? before.port,
      tenancy
    })
    if (after === before) return entry
    if (after.replicas > before.replicas) yield* enoughNodes(after.replicas, before.profile, yield* tools.cluster)
    if (after.port !== before.port) yield* registry.claimPort({ group, port }, yield* tools.cluster)
    return { ...entry, group: after }
  })
  yield* registry.change(group, change)
  if ([port, clientCa, maxBytes].some((one) => one !== undefined)) {
    yield* refreshNodes(group, tools)
    yield* tools.records.store(snapshotOf(group, tools))
  }
  const wanted = describeWanted(request)
  yield* announce(`${group}: ${by} set it to ${wanted}`)
  const sentences = [`group ${group} should have ${wanted}`]
  return { group, id: registry.entries.get(group)?.group?.id, isDone: true, sentences } satisfies GroupChange
})

const describeWanted = ({ clientCa, maxBytes, port, replicas }: SetRequest): string =>
  listed([
    ...(replicas === undefined ? [] : [`${replicas} replicas`]),
    ...(port === undefined ? [] : [`port ${port}`]),
    ...(clientCa === undefined ? [] : [clientCa === null ? "no CA of its own" : "the given CA"]),
    ...(maxBytes === undefined ? [] : [maxBytes === null ? "no limit" : `a limit of ${formatBytes(maxBytes)}`])
  ])

const tenancyAfter = (before: Tenancy | undefined, { clientCa, maxBytes }: SetRequest): Tenancy | undefined => {
  const after = {
    ...(maxBytes === undefined || maxBytes === before?.maxBytes
      ? before
      : { ...resumed(before), maxBytes: maxBytes ?? undefined }),
    ...(clientCa !== undefined && { clientCa: clientCa ?? undefined })
  }
  return tenancyKey(after) === "" ? undefined : after
}

const checkLimit = Effect.fnUntraced(function* (group: string, maxBytes: number, { tools }: ActiveRound) {
  yield* refreshNodes(group, tools)
  const { sizeBytes = 0 } = usageOf((yield* snapshotOf(group, tools)).status)
  if (maxBytes < sizeBytes)
    return yield* refuse(
      `group ${group} has about ${formatBytes(sizeBytes)}, which is more than ${formatBytes(maxBytes)}; choose a higher limit`
    )
})
