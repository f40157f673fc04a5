/** Calls the planner to move the replicas of existing groups, and to place new groups. */
import { makeSnapshot, planShards, type SnapshotInput } from "@coterie/rebalancer"
import { replicaName } from "@coterie/rebalancer/replicas"
import { Effect, Random } from "effect"

import { PlacementRefused } from "../api.ts"
import type { Round } from "../core/overview.ts"
import {
  groundsOf,
  penaltiesFor,
  type Picture,
  type ReplicaPlan,
  replicaPlan,
  snapshotInput
} from "../core/planning.ts"
import type { ListedGroup } from "../list/Listing.ts"
import { isValidCount } from "./followWanted.ts"

/** The effort keeps a plan for unequal loads under about 100 ms. */
const plan = (input: SnapshotInput, picture: Picture) =>
  planShards(makeSnapshot(input), {
    maxMoves: Infinity,
    effort: 5e6,
    penaltyOf: penaltiesFor(input, picture)
  })

/** Returns a function that plans again only when the planner's input has changed. */
export const makePlanner = () => {
  let last: { readonly text: string; readonly plan: ReturnType<typeof plan> } | undefined
  return (picture: Picture): ReplicaPlan => {
    const input = snapshotInput(picture)
    const text = JSON.stringify([input, groundsOf(picture)])
    if (last?.text !== text) last = { text, plan: plan(input, picture) }
    return replicaPlan(last.plan, input, picture)
  }
}

/** How long a place is kept for a group that no node has yet. */
const reservedMillis = 60_000

type Places = ReadonlyArray<{ readonly node: string; readonly name: string }>

const refusePlacement = (detail: string) => new PlacementRefused({ detail })

export type Placer = ReturnType<typeof makePlacer>

/** Places new groups. Earlier responses count as load, so that groups created together are spread. */
export const makePlacer = () => {
  const reserved = new Map<string, { readonly places: Places; readonly atMillis: number }>()
  const forgetOld = (now: number) => {
    for (const [name, { atMillis }] of reserved) if (now - atMillis > reservedMillis) reserved.delete(name)
  }
  const reserve = Effect.fnUntraced(function* (group: string, count: number, picture: Picture, now: number) {
    const input = snapshotInput(picture)
    const planned = new Set([group, ...input.shards.map(({ name }) => name)])
    const load = input.dimensions.map((_, index) => (index === 0 ? 1 : 0))
    const others = [...reserved]
      .filter(([name]) => !planned.has(name))
      .map(([name, { places }]) => ({
        name,
        replicas: places.map(({ node }) => node),
        wanted: places.length,
        load
      }))
    const shards = [...input.shards, ...others]
    const { moves } = plan(
      {
        ...input,
        shards: [...shards, { name: group, replicas: [], wanted: count, load }],
        resting: shards.map((_, index) => index)
      },
      picture
    )
    const nodes = moves.filter(({ from, name }) => name === group && from === undefined).map(({ to }) => to)
    if (nodes.length < count)
      return yield* refusePlacement(
        `only ${nodes.length} of ${count} replicas have a node; add a node, undrain one, or free disk space`
      )
    const suffix = yield* Random.nextIntBetween(0, 2 ** 32 - 1)
    const places = nodes.map((node) => ({ node, name: replicaName(node, suffix) }))
    reserved.set(group, { places, atMillis: now })
    return places
  })
  return {
    /** For a host that bootstraps the group itself. */
    place: Effect.fnUntraced(function* (group: string, count: number, { now, picture }: Round) {
      forgetOld(now)
      if (!isValidCount(count)) return yield* refusePlacement(`a group has 3 to 15 replicas, not ${count}`)
      const earlier = reserved.get(group)?.places
      if (earlier?.length === count) return earlier
      if ((picture.groups.get(group)?.replicas.length ?? 0) > 0)
        return yield* refusePlacement(`group ${group} exists; coterie why replicas ${group} shows it`)
      return yield* reserve(group, count, picture, now)
    }),
    /** For a founding, which ignores whatever an earlier attempt has left. */
    anew: (group: string, wanted: Pick<ListedGroup, "profile" | "replicas">, { now, picture }: Round) => {
      forgetOld(now)
      const groups = new Map([...picture.groups].filter(([name]) => name !== group))
      const listings = new Map([[group, { group: { id: "", ...wanted } }]])
      return reserve(group, wanted.replicas, { ...picture, groups, listings }, now)
    }
  }
}
