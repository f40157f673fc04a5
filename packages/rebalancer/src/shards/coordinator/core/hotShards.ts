/**
 * Spreads hot shards. They leave a host that has been busy with more than its share of the load for a minute, and go to
 * hosts with room.
 *
 * The planner evens out the number of shards, with the others. No shard is moved by both, so the two never undo each
 * other's moves.
 */
import type { CoordinatorStep } from "./coordinatorState.ts"
import { mayTake } from "./hostCondition.ts"
import type { KindState, KindHost } from "./kindState.ts"
import { hotShardsOf, type KindUsage, usageOf } from "./kindUsage.ts"

/** How long a host is overloaded before a shard leaves it, and how long that shard then stays where it went. */
const overloadMillisMin = 60_000

/** A host is overloaded above this many times its fair share, and is relieved down to `relievedAt`. */
const overloadedAbove = 1.25
const relievedAt = 1.1

/** A move must leave its target this much less loaded than its source was. */
const gainMin = 0.1

/** A host, and its load as a multiple of its fair share with the queued moves done. */
interface Loaded {
  readonly host: KindHost
  readonly fairShare: number
  ratio: number
}

/**
 * Notes which hosts are overloaded, and queues moves off those that have been so for long. Call it while no other move
 * is planned.
 */
export const relieveHosts = (step: CoordinatorStep, kind: KindState): void => {
  const { nowMillis, state } = step
  const usage = usageOf(kind)
  const loaded = loadsOf(step, kind, usage)
  const overloaded = loaded.filter(({ host, ratio }) => host.report?.usage?.level === "busy" && ratio > overloadedAbove)
  for (const host of kind.hosts.values())
    host.overloadedSinceMillis = overloaded.some((one) => one.host === host)
      ? (host.overloadedSinceMillis ?? nowMillis)
      : undefined
  if (state.decisions.paused) return
  const targets = loaded.filter(({ host }) => host.report?.usage?.hasRoom === true)
  for (const source of overloaded)
    if (nowMillis - (source.host.overloadedSinceMillis ?? nowMillis) >= overloadMillisMin)
      relieve(step, kind, { usage, source, targets })
}

const loadsOf = (
  { nowMillis, state }: CoordinatorStep,
  kind: KindState,
  { shareOf }: KindUsage
): ReadonlyArray<Loaded> => {
  const reporting = [...kind.hosts.values()].flatMap((host) => {
    const usage = host.report?.usage
    const counts = usage !== undefined && mayTake(state, host, nowMillis) && kind.plannedHosts.get(host.node) === host
    return counts ? [{ host, share: shareOf(usage, usage.totals) }] : []
  })
  const capacity = reporting.reduce((sum, { host }) => sum + host.capacity, 0)
  return reporting.map(({ host, share }) => {
    const fairShare = host.capacity / capacity
    return { host, fairShare, ratio: share / fairShare }
  })
}

const relieve = (
  { nowMillis, state }: CoordinatorStep,
  kind: KindState,
  {
    source,
    targets,
    usage
  }: { readonly usage: KindUsage; readonly source: Loaded; readonly targets: ReadonlyArray<Loaded> }
): void => {
  const pins = state.decisions.pins.filter((pin) => pin.space === kind.settings.name)
  for (const { shard, share } of hotShardsOf(kind, usage, source.host)) {
    if (source.ratio <= relievedAt) return
    if (pins.some((pin) => pin.shard === shard) || hasJustMoved(kind, shard, nowMillis)) continue
    const ratioAt = ({ fairShare, ratio }: Loaded) => ratio + share / fairShare
    const [target] = targets.toSorted((one, other) => ratioAt(one) - ratioAt(other))
    if (target === undefined || ratioAt(target) > source.ratio * (1 - gainMin)) continue
    target.ratio = ratioAt(target)
    source.ratio -= share / source.fairShare
    source.host.overloadedSinceMillis = undefined
    kind.queue.unshift({
      shard,
      kind: "replica",
      from: source.host.node,
      to: target.host.node,
      cause: "limit"
    })
  }
}

/** Its new host needs some time to measure it. */
const hasJustMoved = ({ causes, sinceMillis }: KindState, shard: number, nowMillis: number): boolean =>
  causes[shard] === "limit" && nowMillis - (sinceMillis[shard] ?? 0) < overloadMillisMin

/** The shards that the planner is to leave where they are when it evens out their number. */
export const keptForLoad = (kind: KindState, nowMillis: number): ReadonlyArray<number> => {
  const usage = usageOf(kind)
  if (usage.dimensions.length === 0) return []
  const hot = [...kind.hosts.values()]
    .filter(({ report }) => report?.usage?.level !== "idle")
    .flatMap((host) => hotShardsOf(kind, usage, host).map(({ shard }) => shard))
  const moved = [...kind.causes.keys()].filter((shard) => hasJustMoved(kind, shard, nowMillis))
  return [...hot, ...moved]
}
