/**
 * Which failovers place the primaries better. The goals, in their order: no host or zone holds enough primaries to stop
 * the cluster; zones hold equally many; hosts hold equally many; the preferred zone holds as many as possible.
 */
import { type FailureDomain, placeOf } from "../../../../engines/core/survival.ts"
import { primariesMax } from "../../../../engines/valkey/health/core/rearrange.ts"
import type { Replica, Role, ShardRoles } from "./shardRoles.ts"

/** A failover that placement wants. */
export interface Promotion {
  readonly shard: ShardRoles
  readonly replica: Replica
  /** What it fixes, or helps a later one to fix. */
  readonly reason: string
}

type Kind = FailureDomain["kind"]

/** How many primaries each place holds, by `keyOf`. */
type Counts = ReadonlyMap<string, number>

/** A goal is the lowest sum of `cost` over all hosts and zones. */
interface Goal {
  readonly cost: (kind: Kind, place: string, primaries: number) => number
  /** What is wrong while this place holds so many primaries. */
  readonly fault: (place: string, primaries: string) => string
  /** What a failover against this goal would do. */
  readonly harm: string
}

const kinds = ["host", "zone"] as const
const keyOf = (kind: Kind, place: string): string => `${kind} ${place}`

const goalsFor = (shards: ReadonlyArray<ShardRoles>, preferredZone: string | undefined): ReadonlyArray<Goal> => {
  const layout = shards.map(({ primary, replicas }) => [primary, ...replicas])
  const limits = { host: primariesMax(layout, "host"), zone: primariesMax(layout, "zone") }
  const even = (over: Kind): Goal => {
    // A server in an unknown place would always look like the better one.
    const isKnown = layout.flat().every((server) => placeOf(over, server) !== undefined)
    return {
      cost: (kind, _, primaries) => (isKnown && kind === over ? primaries ** 2 : 0),
      fault: (place, primaries) => `${place} holds ${primaries}`,
      harm: `spread the primaries less evenly over the ${over}s`
    }
  }
  return [
    {
      cost: (kind, _, primaries) => Math.max(0, primaries - limits[kind]),
      fault: (place, primaries) => `${place} holds ${primaries}, so its loss would stop the cluster`,
      harm: "let the loss of one host or zone stop the cluster"
    },
    even("zone"),
    even("host"),
    {
      cost: (kind, place, primaries) => (kind === "zone" && place === preferredZone ? -primaries : 0),
      fault: () => `zone ${preferredZone} is preferred`,
      harm: `take the primary out of the preferred zone ${preferredZone}`
    }
  ]
}

const countsOf = (shards: ReadonlyArray<ShardRoles>): Counts => {
  const keys = shards.flatMap(({ primary }) => placesOf(primary).map(({ key }) => key))
  return new Map([...Map.groupBy(keys, (key) => key)].map(([key, { length }]) => [key, length]))
}

const placesOf = (server: Role) =>
  kinds.flatMap((kind) => {
    const place = placeOf(kind, server)
    return place === undefined ? [] : [{ kind, place, key: keyOf(kind, place) }]
  })

/** A possible failover, with the places that lose (-1) and gain (1) a primary. */
interface Move extends Omit<Promotion, "reason"> {
  readonly shifts: ReadonlyArray<ReturnType<typeof placesOf>[number] & { readonly by: number }>
}

const placesApart = (server: Role, other: Role) =>
  placesOf(server).filter(({ kind, place }) => place !== placeOf(kind, other))

const moveOf = (shard: ShardRoles, replica: Replica): Move => ({
  shard,
  replica,
  shifts: [
    ...placesApart(shard.primary, replica).map((place) => Object.assign(place, { by: -1 })),
    ...placesApart(replica, shard.primary).map((place) => Object.assign(place, { by: 1 }))
  ]
})

const costOf = ({ cost }: Goal, counts: Counts, { by, key, kind, place }: Move["shifts"][number]): number => {
  const before = counts.get(key) ?? 0
  return cost(kind, place, before + by) - cost(kind, place, before)
}

/** The first goal that the move changes, and by how much it raises that goal's cost. */
const effectOf = (goals: ReadonlyArray<Goal>, counts: Counts, { shifts }: Move) => {
  for (const goal of goals) {
    const change = shifts.reduce((sum, shift) => sum + costOf(goal, counts, shift), 0)
    if (change !== 0) return { goal, change }
  }
  return undefined
}

/** Orders moves by what they do to the goals, the best first. */
const byGoals = (goals: ReadonlyArray<Goal>, counts: Counts) => (a: Move, b: Move) =>
  goals
    .map((goal) => (effectOf([goal], counts, a)?.change ?? 0) - (effectOf([goal], counts, b)?.change ?? 0))
    .find((difference) => difference !== 0) ?? 0

/**
 * The next failovers, in their order; none if the primaries are placed as well as the fit replicas allow. Usually it is
 * one. There are several when others must first make room for it, and none of those harms the goal that it serves, or a
 * higher one.
 *
 * A replica that has just started is named if that saves failovers. The caller waits while the first replica is
 * `passedOver`.
 */
export const placePrimaries = (
  shards: ReadonlyArray<ShardRoles>,
  preferredZone: string | undefined
): ReadonlyArray<Promotion> => {
  const now = promotions(shards, preferredZone, ({ passedOver }) => passedOver === undefined)
  if (now.length < 2) return now
  // A cooldown lies between two failovers, so waiting for the new replica takes no longer than the detour.
  const soon = promotions(shards, preferredZone, ({ isNew, passedOver }) => isNew === true || passedOver === undefined)
  return soon.length < now.length ? soon : now
}

const promotions = (
  shards: ReadonlyArray<ShardRoles>,
  preferredZone: string | undefined,
  mayLead: (replica: Replica) => boolean
): ReadonlyArray<Promotion> => {
  const goals = goalsFor(shards, preferredZone)
  const counts = countsOf(shards)
  const moves = shards
    .flatMap((shard) =>
      shard.replicas
        .filter((replica) => replica.unfit === undefined && mayLead(replica))
        .map((replica) => moveOf(shard, replica))
    )
    .toSorted(byGoals(goals, counts))
  for (const [index, goal] of goals.entries()) {
    const chain = shortestChain(goals.slice(0, index + 1), counts, moves)
    const relieved = chain.at(-1)?.shifts.toSorted((a, b) => costOf(goal, counts, a) - costOf(goal, counts, b))[0]
    if (relieved === undefined) continue
    const reason = goal.fault(relieved.key, `${counts.get(relieved.key)} of ${shards.length} primaries`)
    return chain.map(({ replica, shard }) => ({ shard, replica, reason }))
  }
  return []
}

/**
 * A breadth-first search. Each move fills a place that the move before it has left, and only the last one changes a
 * cost.
 */
const shortestChain = (goals: ReadonlyArray<Goal>, first: Counts, moves: ReadonlyArray<Move>): ReadonlyArray<Move> => {
  const unused = new Set(moves)
  const queue = [{ counts: first, chain: [] as ReadonlyArray<Move> }]
  for (const { chain, counts } of queue) {
    const left = chain.at(-1)?.shifts.flatMap(({ by, key }) => (by < 0 ? [key] : []))
    // A move that was neutral at the start may be a gain here, so each is tried again; but only one chain goes on from it.
    for (const move of moves) {
      if (left !== undefined && !move.shifts.some(({ by, key }) => by > 0 && left.includes(key))) continue
      if (chain.some(({ shard }) => shard === move.shard)) continue
      const change = effectOf(goals, counts, move)?.change ?? 0
      if (change < 0) return [...chain, move]
      if (change > 0 || !unused.delete(move)) continue
      const after = new Map(counts)
      for (const { by, key } of move.shifts) after.set(key, (after.get(key) ?? 0) + by)
      queue.push({ counts: after, chain: [...chain, move] })
    }
  }
  return []
}

/** Judges single failovers in this cluster. */
export const judgeFailovers = (shards: ReadonlyArray<ShardRoles>, preferredZone: string | undefined) => {
  const goals = goalsFor(shards, preferredZone)
  const counts = countsOf(shards)
  return {
    /** Such as "host x holds 2 of 3 primaries", for the server's host and zone. */
    loadAt: (server: Role): ReadonlyArray<string> =>
      placesOf(server).map(({ key }) => `${key} holds ${counts.get(key) ?? 0} of ${shards.length} primaries`),
    /** What a failover to the replica would do, after "would". */
    effect: (shard: ShardRoles, replica: Replica): string => {
      const effect = effectOf(goals, counts, moveOf(shard, replica))
      if (effect === undefined) return "place the primaries no better"
      return effect.change > 0 ? effect.goal.harm : "place the primaries better"
    },
    /** The fit replica that should take over from a primary that must stop. */
    successor: (shard: ShardRoles): Replica | undefined =>
      shard.replicas
        .filter(({ unfit }) => unfit === undefined)
        .map((replica) => moveOf(shard, replica))
        .toSorted((a, b) => drawbacks(a) - drawbacks(b) || byGoals(goals, counts)(a, b))[0]?.replica
  }
}

/** The primary's whole host may be stopping, so a replica on it comes last. */
const drawbacks = ({ replica, shifts }: Move): number =>
  Number(replica.passedOver !== undefined) + 2 * Number(!shifts.some(({ kind }) => kind === "host"))
