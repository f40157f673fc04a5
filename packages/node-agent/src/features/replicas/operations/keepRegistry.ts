/**
 * After each round, the coordinator updates the registry, settles the recoveries that nobody is running, and begins
 * stalled creations again.
 */
import { Effect, FiberMap } from "effect"

import { type ActiveRound, type GroupTools, type RegistryKeeper, snapshotOf } from "../reconciler/GroupTools.ts"
import type { Registry } from "../registry/Registry.ts"
import type { Round } from "../scheduler/core/Round.ts"
import { type Bootstrap, isBootstrapping } from "../state/core/ClusterState.ts"
import { groupPhase, pendingCopies } from "../state/core/groupPhase.ts"
import { type CoordinatedGroup, groupStatusOf } from "../state/core/groupStatus.ts"
import { assignMissingPort } from "./assignPorts.ts"
import { settleCopy } from "./copies.ts"
import { groupsWithoutPort } from "./core/choosePort.ts"
import { followEntry, stallMillis } from "./core/followEntry.ts"
import { createGroup } from "./create.ts"

interface KeeperOptions extends Pick<RegistryKeeper, "claimPort" | "forget"> {
  readonly stored: Registry
  readonly bootstraps: Map<string, Bootstrap>
  readonly wake: Effect.Effect<unknown>
}

/** Work that is under way ends with the scope. */
export const makeRegistryKeeper = Effect.fnUntraced(function* (options: KeeperOptions) {
  const { bootstraps, claimPort, forget, stored, wake } = options
  const scope = yield* Effect.scope
  const updates = yield* FiberMap.make<string>()
  const inBackground = <A, E, R>(name: string, work: Effect.Effect<A, E, R>) =>
    FiberMap.run(updates, name, Effect.ignore(work), { onlyIfMissing: true })
  const keeper: RegistryKeeper = {
    entries: stored.entries,
    change: (name, next, recheck) => Effect.tap(stored.change(name, next, recheck), wake),
    claimPort,
    forget,
    track: ({ group, spec: { id } }, work) =>
      Effect.suspend(() => {
        bootstraps.set(group, { id, isRunning: true })
        const end = (failure?: string) => {
          if (bootstraps.get(group)?.id === id) bootstraps.set(group, { id, isRunning: false, failure })
          return forget(group)
        }
        return work.pipe(
          Effect.tap(() => end()),
          Effect.tapError(({ message }) => end(message)),
          Effect.forkIn(scope)
        )
      })
  }
  /** `busy` are the groups whose step is running, and may yet prepare a replica. */
  const afterRound = Effect.fnUntraced(function* (round: ActiveRound, busy: ReadonlySet<string>) {
    const { cluster, tools } = round
    for (const [name, { isRunning }] of bootstraps) if (!isRunning && !cluster.groups.has(name)) bootstraps.delete(name)
    for (const copy of pendingCopies(cluster))
      if (!isBootstrapping(copy.group, cluster))
        yield* inBackground(
          `${copy.node} ${copy.id}`,
          Effect.andThen(Effect.ignore(settleCopy(copy, keeper, tools)), Effect.sleep("2 seconds"))
        )
    for (const name of groupsWithoutPort(cluster))
      yield* inBackground(`port ${name}`, assignMissingPort(name, keeper, tools))
    for (const name of new Set([...stored.entries.keys(), ...cluster.groups.keys()])) {
      const entry = stored.entries.get(name) ?? {}
      const status = cluster.groups.get(name) ?? groupStatusOf(name, cluster)
      if (entry.group === undefined && busy.has(name)) continue
      const next = followEntry(entry, { cluster, status })
      if (next !== entry) yield* inBackground(name, follow(name, keeper, tools, next.group?.id !== entry.group?.id))
      else
        yield* Effect.forEach(dueCreation(status, round, bootstraps), ({ id, profile, replicas, tenancy }) =>
          inBackground(name, createGroup({ group: name, profile, replicas, tenancy, by: "the coordinator" }, round, id))
        )
    }
  })
  return { keeper, afterRound }
})

/** Measures how long a creation has stalled. Returns its spec if it is empty, and has waited long enough to begin again. */
const dueCreation = (status: CoordinatedGroup, { cluster, now }: Round, bootstraps: Map<string, Bootstrap>) => {
  const { group, registered, replicas } = status
  if (registered?.founding === undefined) return []
  const { founding, id } = registered
  const phase = groupPhase(status, cluster)
  const known = bootstraps.get(group)
  if (phase === "Growing") bootstraps.delete(group)
  if (phase !== "Stalled") return []
  const { failure, stalledSince = now } = known?.id === id ? known : {}
  // The command may have been lost with the last coordinator.
  const isLost = failure === undefined && replicas.length === 0 && cluster.nodes.get(founding.node)?.state === "up"
  const isDue =
    founding.source === "empty" && now - stalledSince >= Math.max(stallMillis, isLost ? 0 : cluster.replaceMillis)
  bootstraps.set(group, { id, isRunning: false, failure, stalledSince: isDue ? now : stalledSince })
  return isDue ? [registered] : []
}

/** An id changes only after all living agents have said which ids have ended. */
const follow = Effect.fnUntraced(function* (
  name: string,
  keeper: RegistryKeeper,
  tools: GroupTools,
  changesId: boolean
) {
  if (changesId) yield* tools.nodes.askForEnds
  // The round may be older than the entry.
  yield* keeper.change(name, (entry) =>
    Effect.map(snapshotOf(name, tools), (snapshot) => {
      const next = followEntry(entry, snapshot)
      return changesId || next.group?.id === entry.group?.id ? next : entry
    })
  )
  if (changesId) yield* keeper.forget(name)
})
