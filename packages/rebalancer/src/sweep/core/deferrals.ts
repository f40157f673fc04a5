/**
 * Remembers the steps that keep being deferred, so that other repairs can be planned without them.
 *
 * A deferral causes no backoff, so the planner would count on the step in every plan. If shard 7 is always deferred at
 * n4, it would keep the last room there from shard 9, and would never try n3.
 *
 * So the loop works in passes. Within a pass, a shard that has been deferred twice avoids each target that it has
 * tried. A target at which several shards are deferred is the last choice of every repair. The pass ends when no repair
 * can start without a deferred step. Every shard thus gets to try every target, and finds one that has recovered.
 */
import type { ClusterSnapshot } from "../../planner/core/model/snapshot.ts"
import { keyOf, renumber, type Step, targetOf } from "./steps.ts"

interface DeferredShard {
  /** Deferrals since the shard's last success. */
  readonly count: number
  readonly lastStep: Step
  readonly lastSweep: number
  /** The targets of this pass, with `undefined` for a drop. */
  readonly tried: Set<string | undefined>
}

/** The first deferral at a target in this pass, and whether another shard has met one there since. */
interface DeferringTarget {
  readonly step: Step
  readonly sweep: number
  isRepeated: boolean
}

/** Changed in place. */
export interface Deferrals {
  readonly shards: Map<number | string, DeferredShard>
  readonly targets: Map<string, DeferringTarget>
}

type Backoff = NonNullable<ClusterSnapshot["backoff"]>

/** The step started in the sweep `startedIn`, and was deferred in `sweep`. */
export const addDeferral = ({ shards, targets }: Deferrals, step: Step, startedIn: number, sweep: number): void => {
  const target = targetOf(step)
  const { count = 0, tried = new Set<string | undefined>() } = shards.get(keyOf(step)) ?? {}
  shards.set(keyOf(step), { count: count + 1, lastStep: step, lastSweep: sweep, tried: tried.add(target) })
  if (target === undefined) return
  const first = targets.get(target)
  if (first === undefined) targets.set(target, { step, sweep, isRepeated: false })
  // Steps that ran at the same time count once.
  else if (startedIn > first.sweep && keyOf(first.step) !== keyOf(step)) first.isRepeated = true
}

/** Whether the step's shard keeps being deferred. */
export const isRetry = ({ shards }: Deferrals, step: Step): boolean => (shards.get(keyOf(step))?.count ?? 0) > 1

/** A shard whose step is still running has not finished its pass. */
export const endPass = ({ shards, targets }: Deferrals, running: ReadonlyArray<Step>): void => {
  const busy = new Set(running.map(keyOf))
  for (const [key, { tried }] of shards) if (!busy.has(key)) tried.clear()
  targets.clear()
}

/**
 * The ways to plan around the deferred steps and the running `retries`, the most cautious first. Each includes the
 * snapshot's own backoff. There is none unless a step keeps being deferred.
 */
export const listDetours = (
  deferrals: Deferrals,
  snapshot: ClusterSnapshot,
  retries: ReadonlyArray<Step>
): ReadonlyArray<Backoff> => {
  const { nodes = [], shards: failing = [] } = snapshot.backoff ?? {}
  const lastSteps = Array.from(deferrals.shards.values(), ({ lastStep }) => lastStep)
  const deferred = renumber(lastSteps, snapshot).flatMap((step): Backoff["shards"] => {
    const tried = [...(deferrals.shards.get(keyOf(step))?.tried ?? [])]
    if (tried.length === 0 || !isRetry(deferrals, step)) return []
    return [
      tried.every((target) => target !== undefined) ? { shard: step.shard, targets: tried } : { shard: step.shard }
    ]
  })
  const shards = mergeByShard([...failing, ...deferred, ...retries.map(({ shard }) => ({ shard }))])
  const deferring = [...deferrals.targets].flatMap(([id, { isRepeated }]) => (isRepeated ? [id] : []))
  if (deferring.length + deferred.length + retries.length === 0) return []
  return [...(deferring.length > 0 ? [{ nodes: [...nodes, ...deferring], shards }] : []), { nodes, shards }]
}

const mergeByShard = (entries: Backoff["shards"]): Backoff["shards"] =>
  Array.from(
    Map.groupBy(entries, ({ shard }) => shard),
    ([shard, alike]) =>
      alike.some(({ targets }) => targets === undefined)
        ? { shard }
        : { shard, targets: alike.flatMap(({ targets = [] }) => targets) }
  )
