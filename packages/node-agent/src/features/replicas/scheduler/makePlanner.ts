/** Calls the planner to move the replicas of existing groups, and to place new groups. */
import { makeSnapshot, planShards, type SnapshotInput } from "@coterie/rebalancer"
import { replicaName } from "@coterie/rebalancer/replicas"
import { Effect, Random } from "effect"

import { isValidCount } from "../model/core/groupIds.ts"
import { PlacementRefused } from "../model/errors.ts"
import type { GroupSpec } from "../model/RegistryEntry.ts"
import { penaltiesFor, penaltyInputs, replicaPlan, snapshotInput } from "./core/planning.ts"
import type { ClusterStatus, ReplicaPlan, Round } from "./core/Round.ts"

/** The effort keeps a plan for unequal loads under about 100 ms. */
const plan = (input: SnapshotInput, cluster: ClusterStatus) =>
  planShards(makeSnapshot(input), {
    maxMoves: Infinity,
    effort: 5e6,
    penaltyOf: penaltiesFor(input, cluster)
  })

/** Returns a function that plans again only when the planner's input has changed. */
export const makePlanner = () => {
  let last: { readonly text: string; readonly plan: ReturnType<typeof plan> } | undefined
  return (cluster: ClusterStatus): ReplicaPlan => {
    const input = snapshotInput(cluster)
    const text = JSON.stringify([input, penaltyInputs(cluster)])
    if (last?.text !== text) last = { text, plan: plan(input, cluster) }
    return replicaPlan(last.plan, input, cluster)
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
  const reserve = Effect.fnUntraced(function* (group: string, count: number, cluster: ClusterStatus, now: number) {
    const input = snapshotInput(cluster)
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
      cluster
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
    place: Effect.fnUntraced(function* (group: string, count: number, { now, cluster }: Round) {
      forgetOld(now)
      if (!isValidCount(count)) return yield* refusePlacement(`a group has 3 to 15 replicas, not ${count}`)
      const earlier = reserved.get(group)?.places
      if (earlier?.length === count) return earlier
      if ((cluster.groups.get(group)?.replicas.length ?? 0) > 0)
        return yield* refusePlacement(`group ${group} exists; coterie why replicas ${group} shows it`)
      return yield* reserve(group, count, cluster, now)
    }),
    /** For a founding, which ignores whatever an earlier attempt has left. */
    anew: (group: string, wanted: Pick<GroupSpec, "profile" | "replicas">, { now, cluster }: Round) => {
      forgetOld(now)
      const groups = new Map([...cluster.groups].filter(([name]) => name !== group))
      const entries = new Map([[group, { group: { id: "", ...wanted } }]])
      return reserve(group, wanted.replicas, { ...cluster, groups, entries }, now)
    }
  }
}
