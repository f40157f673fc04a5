/**
 * The coordinator updates the list from the nodes' reports, and tells nodes to found new groups. If the founding of an empty group stalls, the
 * coordinator starts it again.
 */
import { Duration, Effect, FiberMap, Result } from "effect"

import type { Settings } from "../config.ts"
import { lookAt, messageOf } from "../coordinator/takeStep.ts"
import type { ListKeeper, Term } from "../coordinator/Term.ts"
import { followListing, isBeingFounded } from "../core/followListing.ts"
import { stallMillis } from "../core/listRules.ts"
import { groupState, type Round } from "../core/overview.ts"
import { type GroupPicture, pictureGroup } from "../core/picture.ts"
import type { Founding, Sources } from "../core/Sources.ts"
import { createGroup } from "./changeGroup.ts"
import type { StoredList } from "./storedList.ts"

interface KeepListOptions {
  readonly stored: StoredList
  readonly foundings: Map<string, Founding>
  readonly settings: Settings
  readonly forget: ListKeeper["forget"]
  readonly wake: Effect.Effect<unknown>
}

const once = { onlyIfMissing: true }

/** Work that is under way ends with the scope. */
export const makeListKeeper = Effect.fnUntraced(function* (options: KeepListOptions) {
  const { forget, foundings, stored, wake } = options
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
      else if (watchFounding(name, term, options) && listing.group !== undefined) {
        const { id, profile, replicas } = listing.group
        foundings.set(name, { ...foundings.get(name), id, isRunning: false, stalledSince: now })
        const again = createGroup({ group: name, profile, replicas, by: "the coordinator" }, term, id)
        yield* FiberMap.run(updates, name, Effect.ignore(again), once)
      }
    }
  })
  return { keeper, afterRound }
})

/** Returns whether an empty founding has waited long enough to begin again. */
const watchFounding = (name: string, { now, picture }: Round, options: KeepListOptions): boolean => {
  const { foundings, settings, stored } = options
  const [listed, group, known] = [
    stored.listings.get(name)?.group,
    picture.groups.get(name),
    foundings.get(name)
  ]
  if (known?.isRunning === true || isBeingFounded(name, picture)) return false
  if (listed?.founding === undefined || group === undefined) return false
  const { founding, id } = listed
  if (groupState(group) !== "unavailable") {
    foundings.delete(name)
    return false
  }
  const before = known?.id === id ? known : { id, isRunning: false }
  const { failure, stalledSince = now } = before
  foundings.set(name, { ...before, stalledSince })
  const isLost = failure === undefined && mayBeLost(founding.node, group, picture)
  const patience = isLost ? stallMillis : Math.max(stallMillis, Duration.toMillis(settings().replaceAfter))
  return founding.source === "empty" && now - stalledSince >= patience
}

/** The order may have been lost with the last coordinator. */
const mayBeLost = (node: string, { replicas }: GroupPicture, { nodes }: Sources): boolean =>
  replicas.length === 0 && nodes.get(node)?.state === "up"
