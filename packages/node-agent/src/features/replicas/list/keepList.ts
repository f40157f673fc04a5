/** The coordinator keeps the list in step with the nodes, sends the orders to found, and begins a stalled empty founding again. */
import { Duration, Effect, Fiber, FiberMap, Result } from "effect"

import type { Settings } from "../config.ts"
import type { Term } from "../coordinator/coordinate.ts"
import { type GroupTools, lookAt, messageOf } from "../coordinator/takeStep.ts"
import { followListing, isBeingFounded } from "../core/followListing.ts"
import { stallMillis } from "../core/listRules.ts"
import { groupState, type Round } from "../core/overview.ts"
import { pictureGroup } from "../core/picture.ts"
import type { Founding } from "../core/Sources.ts"
import { createGroup } from "./changeGroup.ts"
import type { FoundingOrder } from "./messages.ts"
import type { StoredList } from "./storedList.ts"

interface KeepListOptions {
  readonly stored: StoredList
  readonly foundings: Map<string, Founding>
  readonly settings: Settings
  /** Drops the last reading of a name whose group has been replaced, and starts a round. */
  readonly forget: (group: string) => Effect.Effect<unknown>
  readonly wake: Effect.Effect<unknown>
}

export interface ListKeeper extends StoredList, Pick<KeepListOptions, "forget"> {
  /** Sends the order. The outcome is also kept for `show`. */
  launch(
    node: string,
    order: FoundingOrder,
    tools: GroupTools
  ): Effect.Effect<Fiber.Fiber<ReadonlyArray<string>, string>>
}

const once = { onlyIfMissing: true }

/** Work that is under way ends with the scope. */
export const makeListKeeper = Effect.fnUntraced(function* (options: KeepListOptions) {
  const { forget, foundings, settings, stored, wake } = options
  const scope = yield* Effect.scope
  const updates = yield* FiberMap.make<string>()
  const keeper: ListKeeper = {
    listings: stored.listings,
    change: (name, next) => Effect.tap(stored.change(name, next), wake),
    forget,
    launch: Effect.fnUntraced(function* (node, order, { nodes, reports }) {
      const { group } = order
      const own: Founding = { id: order.spec.id, isRunning: true }
      foundings.set(group, own)
      const send = Effect.gen(function* () {
        const result = yield* Effect.result(
          Effect.mapError(nodes.found(node, order), (failure) => `on ${node}, ${messageOf(failure)}`)
        )
        yield* reports.refresh(node, group)
        const failure = Result.isFailure(result) ? result.failure : undefined
        if (foundings.get(group) === own) foundings.set(group, { id: own.id, isRunning: false, failure })
        yield* forget(group)
        return yield* Effect.fromResult(result)
      })
      return yield* Effect.forkIn(send, scope)
    })
  }

  /** Returns whether an empty founding has waited long enough to begin again. */
  const watchFounding = (name: string, { now, picture }: Round): boolean => {
    const { founding, id } = stored.listings.get(name)?.group ?? {}
    const [group, known] = [picture.groups.get(name), foundings.get(name)]
    if (known?.isRunning === true || isBeingFounded(name, picture)) return false
    if (founding === undefined || id === undefined || group === undefined) return false
    if (groupState(group) !== "unavailable") {
      foundings.delete(name)
      return false
    }
    const before = known?.id === id ? known : { id, isRunning: false }
    const { failure, stalledSince = now } = before
    foundings.set(name, { ...before, stalledSince })
    // The order may have been lost with the last coordinator.
    const isLost =
      failure === undefined && group.replicas.length === 0 && picture.nodes.get(founding.node)?.state === "up"
    const patience = isLost ? stallMillis : Math.max(stallMillis, Duration.toMillis(settings().replaceAfter))
    return founding.source === "empty" && now - stalledSince >= patience
  }

  /** `busy` are the groups whose step is running, and may yet prepare a replica. */
  const afterRound = Effect.fnUntraced(function* (term: Term, busy: ReadonlySet<string>) {
    const { now, picture, tools } = term
    for (const [name, { isRunning }] of foundings)
      if (!isRunning && stored.listings.get(name)?.group?.founding === undefined) foundings.delete(name)
    // The round may be older than the listing, so the change looks again.
    const follow = (name: string) =>
      keeper.change(name, (latest) =>
        Effect.map(lookAt(name, tools), (look) => followListing(latest, look.picture, look.sources))
      )
    for (const name of new Set([...stored.listings.keys(), ...picture.groups.keys()])) {
      const listing = stored.listings.get(name) ?? {}
      if (listing.group === undefined && busy.has(name)) continue
      const next = followListing(listing, picture.groups.get(name) ?? pictureGroup(name, picture), picture)
      if (next !== listing) yield* FiberMap.run(updates, name, Effect.ignore(follow(name)), once)
      else if (watchFounding(name, term) && listing.group !== undefined) {
        const { id, profile, replicas } = listing.group
        foundings.set(name, { ...foundings.get(name), id, isRunning: false, stalledSince: now })
        const again = createGroup({ group: name, profile, replicas, by: "the coordinator" }, term, id)
        yield* FiberMap.run(updates, name, Effect.ignore(again), once)
      }
    }
  })
  return { keeper, afterRound }
})
