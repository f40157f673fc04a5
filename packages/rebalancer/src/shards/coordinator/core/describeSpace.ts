/**
 * Describes a space as the coordinator knows it: its hosts, the owner of each shard, since when and why, and the
 * pending moves.
 */
import type { FailingShard } from "../../core/messages.ts"
import type { CoordinatorState } from "./coordinatorState.ts"
import { whyHeldBack } from "./holdBack.ts"
import { conditionOf, type HostCondition } from "./hostCondition.ts"
import { unreportedAreFreeAt } from "./hostRecord.ts"
import { usageOf } from "./shardSetUsage.ts"
import { ownerOfShard, type PlacementCause, type Space, type SpaceHost } from "./space.ts"
import { loadsForPlan } from "./spaceLoads.ts"
import { awaitsCopies } from "./standbys/reconcileCopies.ts"
import { movesTo } from "./standbys/shardSetCopies.ts"
import { isAtRest } from "./whenToPlan.ts"

/** One space at this moment. */
export interface SpaceStanding {
  readonly name: string
  /** How many shards it has, how many of them nobody owns, and how many are on the move. */
  readonly shards: number
  readonly unowned: number
  readonly moving: number
  /** Whether every shard has an owner and none is to move. */
  readonly isSettled: boolean
  /** Set while a new coordinator waits for reports: how much longer it waits at most. */
  readonly collectingMs?: number
  /** The kinds of load, in the order of all `loads`: `shards` until loads are measured. */
  readonly dimensions: ReadonlyArray<string>
  readonly hosts: ReadonlyArray<HostStanding>
  /** How many shards have work that keeps failing, and those that their hosts have named. */
  readonly failingCount: number
  readonly failing: ReadonlyArray<FailingShard & { readonly owner: string }>
}

/** One process that takes part in a space. */
export interface HostStanding {
  readonly node: string
  readonly run: string
  readonly condition: HostCondition
  /** 0 for a process that runs no shards and only wants to know who does. */
  readonly capacity: number
  /** How many shards it owns. */
  readonly shards: number
  /** What its shards load it with. */
  readonly loads: ReadonlyArray<number>
}

/** One shard at this moment. */
export interface ShardStanding {
  readonly shard: number
  readonly owner: { readonly node: string; readonly run: string; readonly token: number } | undefined
  /** Why its owner has it, or why nobody does, and for how long that has been so. */
  readonly cause: PlacementCause
  readonly ageMillis: number
  /** The node that had it before, as far as this coordinator knows. */
  readonly former: string | undefined
  /** The node that gets it next, and why; undefined while it stays. */
  readonly next: { readonly node: string; readonly cause: PlacementCause } | undefined
  readonly loads: ReadonlyArray<number>
  /** Set while its work keeps failing. */
  readonly failing?: FailingShard | undefined
}

/** The figures of a space; undefined for one that the coordinator does not know. */
export const describeSpace = (state: CoordinatorState, name: string, nowMillis: number): SpaceStanding | undefined => {
  const space = state.spaces.get(name)
  if (space === undefined) return undefined
  const { dimensions, ofHost } = loadsOf(space)
  const hosts = [...space.hosts.values()]
  const collectingMs = Math.ceil(unreportedAreFreeAt(state) - nowMillis)
  const isCollecting = collectingMs > 0 && (space.tokens.includes(0) || space.copies?.isInformed === false)
  const heldBack = [...space.heldBack.keys()].map((shard) => ({
    shard,
    owner: space.formers[shard] ?? "",
    failures: space.suspects.get(shard)?.count ?? 1,
    lastError: whyHeldBack(space, shard, nowMillis) ?? ""
  }))
  return {
    name,
    shards: space.settings.shards,
    unowned: space.unowned,
    moving: space.moving.size,
    isSettled: space.unowned === 0 && isAtRest(space) && !awaitsCopies(space, nowMillis),
    ...(isCollecting ? { collectingMs } : {}),
    dimensions,
    hosts: hosts.map((host) => ({
      node: host.node,
      run: host.run,
      condition: conditionOf(state, host, nowMillis),
      capacity: host.capacity,
      shards: host.held,
      loads: ofHost(host)
    })),
    failingCount: hosts.reduce(
      (sum, { held, report }) => sum + Math.min(held, report?.failingCount ?? 0),
      heldBack.length
    ),
    failing: hosts
      .flatMap(({ node, report, slot }) =>
        (report?.failing ?? [])
          .filter(({ shard }) => space.owners[shard] === slot)
          .map(({ failures, lastError, shard }) => ({ shard, owner: node, failures, lastError }))
      )
      .concat(heldBack)
      .toSorted((one, other) => one.shard - other.shard)
  }
}

/** Every shard of a space, in order; none for a space that the coordinator does not know. */
export const listShards = (
  { spaces }: CoordinatorState,
  name: string,
  nowMillis: number
): ReadonlyArray<ShardStanding> => {
  const space = spaces.get(name)
  if (space === undefined) return []
  const describe = shardsAt(space, nowMillis)
  return Array.from({ length: space.settings.shards }, (_, shard) => describe(shard))
}

/** Describes shards of a space as of one moment. */
export const shardsAt = (space: Space, nowMillis: number): ((shard: number) => ShardStanding) => {
  const queued = new Map(space.queue.map((move) => [move.shard, move]))
  const { ofShard } = loadsOf(space)
  const nextOf = (shard: number): ShardStanding["next"] => {
    const target = space.slots[space.targets[shard]!]
    if (target !== undefined) return { node: target.node, cause: target.incoming.get(shard) ?? "orphaned" }
    const learner = movesTo(space, shard)
    if (learner !== undefined) return { node: learner.node, cause: space.copies!.learners.get(shard)!.cause }
    const move = queued.get(shard)
    const to = move && space.plannedHosts.get(move.to)
    return to && { node: to.node, cause: move.cause }
  }
  return (shard) => {
    const owner = ownerOfShard(space, shard)
    return {
      shard,
      owner: owner && { node: owner.node, run: owner.run, token: space.tokens[shard]! },
      cause: space.causes[shard]!,
      ageMillis: nowMillis - space.sinceMillis[shard]!,
      former: space.formers[shard],
      next: nextOf(shard),
      loads: ofShard(shard),
      failing: owner?.report?.failing.find((one) => one.shard === shard)
    }
  }
}

/** The loads to show, in the order of their dimensions. */
interface ShownLoads {
  readonly dimensions: ReadonlyArray<string>
  readonly ofHost: (host: SpaceHost) => ReadonlyArray<number>
  readonly ofShard: (shard: number) => ReadonlyArray<number>
}

/** What the hosts report, where they do; a shard that is not among the busiest of its host shows none. */
const loadsOf = (space: Space): ShownLoads => {
  const { amountsOf, dimensions } = usageOf(space)
  if (dimensions.length === 0) return plannedLoadsOf(space)
  const none = dimensions.map(() => 0)
  return {
    dimensions,
    ofHost: ({ report }) => (report?.usage === undefined ? none : amountsOf(report.usage, report.usage.totals)),
    ofShard: (shard) => {
      const usage = ownerOfShard(space, shard)?.report?.usage
      const found = usage?.shards.find((one) => one.shard === shard)
      return usage === undefined || found === undefined ? none : amountsOf(usage, found.amounts)
    }
  }
}

const plannedLoadsOf = ({ loads, owners, slots }: Space): ShownLoads => {
  const { dimensions } = loads
  const width = dimensions.length
  const amounts = loadsForPlan(loads)
  const sums = slots.map(() => dimensions.map(() => 0))
  for (const [index, amount] of amounts.entries()) {
    const sum = sums[owners[Math.floor(index / width)]!]
    if (sum !== undefined) sum[index % width]! += amount
  }
  return {
    dimensions,
    ofHost: ({ slot }) => sums[slot]!,
    ofShard: (shard) => [...amounts.subarray(shard * width, (shard + 1) * width)]
  }
}
