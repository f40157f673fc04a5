/**
 * Describes a kind as the coordinator knows it: its hosts, the owner of each shard, since when and why, and the pending
 * moves.
 */
import type { FailingShard } from "../../core/messages.ts"
import type { CoordinatorState } from "./coordinatorState.ts"
import { whyHeldBack } from "./holdBack.ts"
import { conditionOf, type HostCondition } from "./hostCondition.ts"
import { unreportedAreFreeAt } from "./hostRecord.ts"
import { loadsForPlan } from "./kindLoads.ts"
import { ownerOfShard, type PlacementCause, type KindState, type KindHost } from "./kindState.ts"
import { usageOf } from "./kindUsage.ts"
import { movesTo } from "./standbys/kindCopies.ts"
import { awaitsCopies } from "./standbys/reconcileCopies.ts"
import { isAtRest } from "./whenToPlan.ts"

/** One kind at this moment. */
export interface KindStanding {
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

/** One process that takes part in a kind. */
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

/** The figures of a kind; undefined for one that the coordinator does not know. */
export const describeKind = (state: CoordinatorState, name: string, nowMillis: number): KindStanding | undefined => {
  const kind = state.kinds.get(name)
  if (kind === undefined) return undefined
  const { dimensions, ofHost } = loadsOf(kind)
  const hosts = [...kind.hosts.values()]
  const collectingMs = Math.ceil(unreportedAreFreeAt(state) - nowMillis)
  const isCollecting = collectingMs > 0 && (kind.tokens.includes(0) || kind.copies?.isInformed === false)
  const heldBack = [...kind.heldBack.keys()].map((shard) => ({
    shard,
    owner: kind.formers[shard] ?? "",
    failures: kind.suspects.get(shard)?.count ?? 1,
    lastError: whyHeldBack(kind, shard, nowMillis) ?? ""
  }))
  return {
    name,
    shards: kind.settings.shards,
    unowned: kind.unowned,
    moving: kind.moving.size,
    isSettled: kind.unowned === 0 && isAtRest(kind) && !awaitsCopies(kind, nowMillis),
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
          .filter(({ shard }) => kind.owners[shard] === slot)
          .map(({ failures, lastError, shard }) => ({ shard, owner: node, failures, lastError }))
      )
      .concat(heldBack)
      .toSorted((one, other) => one.shard - other.shard)
  }
}

/** Every shard of a kind, in order; none for a kind that the coordinator does not know. */
export const listShards = (
  { kinds }: CoordinatorState,
  name: string,
  nowMillis: number
): ReadonlyArray<ShardStanding> => {
  const kind = kinds.get(name)
  if (kind === undefined) return []
  const describe = shardsAt(kind, nowMillis)
  return Array.from({ length: kind.settings.shards }, (_, shard) => describe(shard))
}

/** Describes shards of a kind as of one moment. */
export const shardsAt = (kind: KindState, nowMillis: number): ((shard: number) => ShardStanding) => {
  const queued = new Map(kind.queue.map((move) => [move.shard, move]))
  const { ofShard } = loadsOf(kind)
  const nextOf = (shard: number): ShardStanding["next"] => {
    const target = kind.slots[kind.targets[shard]!]
    if (target !== undefined) return { node: target.node, cause: target.incoming.get(shard) ?? "orphaned" }
    const learner = movesTo(kind, shard)
    if (learner !== undefined) return { node: learner.node, cause: kind.copies!.learners.get(shard)!.cause }
    const move = queued.get(shard)
    const to = move && kind.plannedHosts.get(move.to)
    return to && { node: to.node, cause: move.cause }
  }
  return (shard) => {
    const owner = ownerOfShard(kind, shard)
    return {
      shard,
      owner: owner && { node: owner.node, run: owner.run, token: kind.tokens[shard]! },
      cause: kind.causes[shard]!,
      ageMillis: nowMillis - kind.sinceMillis[shard]!,
      former: kind.formers[shard],
      next: nextOf(shard),
      loads: ofShard(shard),
      failing: owner?.report?.failing.find((one) => one.shard === shard)
    }
  }
}

/** The loads to show, in the order of their dimensions. */
interface ShownLoads {
  readonly dimensions: ReadonlyArray<string>
  readonly ofHost: (host: KindHost) => ReadonlyArray<number>
  readonly ofShard: (shard: number) => ReadonlyArray<number>
}

/** What the hosts report, where they do; a shard that is not among the busiest of its host shows none. */
const loadsOf = (kind: KindState): ShownLoads => {
  const { amountsOf, dimensions } = usageOf(kind)
  if (dimensions.length === 0) return plannedLoadsOf(kind)
  const none = dimensions.map(() => 0)
  return {
    dimensions,
    ofHost: ({ report }) => (report?.usage === undefined ? none : amountsOf(report.usage, report.usage.totals)),
    ofShard: (shard) => {
      const usage = ownerOfShard(kind, shard)?.report?.usage
      const found = usage?.shards.find((one) => one.shard === shard)
      return usage === undefined || found === undefined ? none : amountsOf(usage, found.amounts)
    }
  }
}

const plannedLoadsOf = ({ loads, owners, slots }: KindState): ShownLoads => {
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
