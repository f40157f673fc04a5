/**
 * Gives groups their ports. The registry's pages change independently, so a port is claimed in memory until its write
 * shows.
 */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import { refuse } from "../model/errors.ts"
import type { CheckedHost } from "../node/checkedHost.ts"
import { type GroupTools, type RegistryKeeper, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import type { Registry } from "../registry/Registry.ts"
import { commonRange, defaultPort, needsPort, portHolders, whyNotFreedYet } from "./core/choosePort.ts"

/** A write that has failed may still take effect for a while. */
const claimMillis = 60_000

export const makePortClaims = (entries: Registry["entries"], { forwarder }: CheckedHost) => {
  const claims = new Map<number, { readonly group: string; readonly atMillis: number }>()
  const claimed = () => {
    for (const [port, { group }] of claims) if (entries.get(group)?.group?.port === port) claims.delete(port)
    return [
      ...[...claims].map(([port, { group }]) => [group, port] as const),
      ...[...entries].flatMap(([name, { group }]) => (group?.port === undefined ? [] : [[name, group.port] as const]))
    ]
  }
  const claimPort: RegistryKeeper["claimPort"] = Effect.fnUntraced(function* ({ dryRun, group, port }, cluster) {
    if (forwarder === undefined) return undefined
    const freed = yield* Effect.orElseSucceed(forwarder.freed, (): ReadonlyArray<number> => [])
    const now = yield* monotonicMillis
    for (const [one, { atMillis }] of claims) if (now - atMillis > claimMillis) claims.delete(one)
    const holders = portHolders(group, claimed(), cluster)
    const range = commonRange(cluster)
    if (port !== undefined && holders.has(port))
      return yield* refuse(`port ${port} belongs to ${holders.get(port)}; choose another port`)
    const chosen = port ?? (range && defaultPort(range, holders, freed))
    const doubt = chosen !== undefined && freed.includes(chosen) ? whyNotFreedYet(group, cluster) : undefined
    if (doubt !== undefined)
      return port === undefined
        ? undefined
        : yield* refuse(`port ${port} is not free yet: ${doubt}; start that agent, or choose another port`)
    if (chosen !== undefined && dryRun !== true) claims.set(chosen, { group, atMillis: now })
    return chosen
  })
  const ports = () =>
    forwarder &&
    claimed()
      .map(([, port]) => port)
      .toSorted((one, other) => one - other)
  return { claimPort, ports }
}

/** For a group that was stored without a port, as when the nodes had no port in common. */
export const assignMissingPort = Effect.fnUntraced(function* (
  group: string,
  registry: RegistryKeeper,
  tools: GroupTools
) {
  let port: number | undefined
  yield* registry.change(
    group,
    Effect.fnUntraced(function* (entry) {
      const { cluster, status } = yield* snapshotOf(group, tools)
      if (entry.group === undefined || !needsPort(status, cluster)) return entry
      port = yield* registry.claimPort({ group }, cluster)
      return port === undefined ? entry : { ...entry, group: { ...entry.group, port } }
    })
  )
  // Each attempt starts a round, which would try again at once.
  yield* port === undefined ? Effect.sleep("1 minute") : announce(`${group}: it got the port ${port}`)
})
