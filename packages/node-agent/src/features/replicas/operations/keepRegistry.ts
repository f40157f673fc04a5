/**
 * The coordinator updates the list from the nodes' reports, and tells nodes to found new groups. If the founding of an empty group stalls, the
 * coordinator starts it again.
 */
import { Duration, Effect, FiberMap, Result } from "effect"

import type { Settings } from "../config.ts"
import { messageOf } from "../model/errors.ts"
import { type ActiveRound, type ListKeeper, snapshotOf } from "../reconciler/GroupTools.ts"
import type { Registry } from "../registry/Registry.ts"
import type { Round } from "../scheduler/core/Round.ts"
import { type Bootstrap, type ClusterState, isBootstrapping } from "../state/core/ClusterState.ts"
import { groupState, type GroupStatus, groupStatusOf } from "../state/core/groupStatus.ts"
import { followListing, stallMillis } from "./core/followEntry.ts"
import { createGroup } from "./create.ts"

interface KeepListOptions {
  readonly stored: Registry
  readonly bootstraps: Map<string, Bootstrap>
  readonly settings: Settings
  readonly forget: ListKeeper["forget"]
  readonly wake: Effect.Effect<unknown>
}

const once = { onlyIfMissing: true }

/** Work that is under way ends with the scope. */
export const makeListKeeper = Effect.fnUntraced(function* (options: KeepListOptions) {
  const { forget, bootstraps, stored, wake } = options
  const scope = yield* Effect.scope
  const updates = yield* FiberMap.make<string>()
  const keeper: ListKeeper = {
    entries: stored.entries,
    change: (name, next) => Effect.tap(stored.change(name, next), wake),
    forget,
    launch: Effect.fnUntraced(function* (node, order, { nodes, reports }) {
      const { group } = order
      const own: Bootstrap = { id: order.spec.id, isRunning: true }
      bootstraps.set(group, own)
      const send = Effect.gen(function* () {
        const result = yield* Effect.result(
          Effect.mapError(nodes.found(node, order), (failure) => `on ${node}, ${messageOf(failure)}`)
        )
        yield* reports.refresh(node, group)
        const failure = Result.isFailure(result) ? result.failure : undefined
        if (bootstraps.get(group) === own) bootstraps.set(group, { id: own.id, isRunning: false, failure })
        yield* forget(group)
        return yield* Effect.fromResult(result)
      })
      return yield* Effect.forkIn(send, scope)
    })
  }

  /** `busy` are the groups whose step is running, and may yet prepare a replica. */
  const afterRound = Effect.fnUntraced(function* (round: ActiveRound, busy: ReadonlySet<string>) {
    const { now, cluster, tools } = round
    for (const [name, { isRunning }] of bootstraps)
      if (!isRunning && stored.entries.get(name)?.group?.founding === undefined) bootstraps.delete(name)
    // The round may be older than the listing, so the change looks again.
    const follow = (name: string) =>
      keeper.change(name, (latest) =>
        Effect.map(snapshotOf(name, tools), (snapshot) =>
          followListing(latest, snapshot.status, snapshot.cluster)
        )
      )
    for (const name of new Set([...stored.entries.keys(), ...cluster.groups.keys()])) {
      const entry = stored.entries.get(name) ?? {}
      if (entry.group === undefined && busy.has(name)) continue
      const next = followListing(entry, cluster.groups.get(name) ?? groupStatusOf(name, cluster), cluster)
      if (next !== entry) yield* FiberMap.run(updates, name, Effect.ignore(follow(name)), once)
      else if (watchFounding(name, round, options) && entry.group !== undefined) {
        const { id, profile, replicas } = entry.group
        bootstraps.set(name, { ...bootstraps.get(name), id, isRunning: false, stalledSince: now })
        const again = createGroup({ group: name, profile, replicas, by: "the coordinator" }, round, id)
        yield* FiberMap.run(updates, name, Effect.ignore(again), once)
      }
    }
  })
  return { keeper, afterRound }
})

/** Returns whether an empty founding has waited long enough to begin again. */
const watchFounding = (name: string, { now, cluster }: Round, options: KeepListOptions): boolean => {
  const { bootstraps, settings, stored } = options
  const [listed, group, known] = [
    stored.entries.get(name)?.group,
    cluster.groups.get(name),
    bootstraps.get(name)
  ]
  if (known?.isRunning === true || isBootstrapping(name, cluster)) return false
  if (listed?.founding === undefined || group === undefined) return false
  const { founding, id } = listed
  if (groupState(group) !== "unavailable") {
    bootstraps.delete(name)
    return false
  }
  const before = known?.id === id ? known : { id, isRunning: false }
  const { failure, stalledSince = now } = before
  bootstraps.set(name, { ...before, stalledSince })
  const isLost = failure === undefined && mayBeLost(founding.node, group, cluster)
  const patience = isLost ? stallMillis : Math.max(stallMillis, Duration.toMillis(settings().replaceAfter))
  return founding.source === "empty" && now - stalledSince >= patience
}

/** The order may have been lost with the last coordinator. */
const mayBeLost = (node: string, { replicas }: GroupStatus, { nodes }: ClusterState): boolean =>
  replicas.length === 0 && nodes.get(node)?.state === "up"
