/** Whether the other primaries have room for what a drain moves. */
import { formatBytes } from "@coterie/election/rules"

import type { PrimaryView } from "./clusterView.ts"
import { type SlotWait, waitBetween } from "./readiness.ts"
import { type MemoryRules, roomOf } from "./usage.ts"

/**
 * Advises how to make room on a full primary, as the end of a sentence. `evicts`: whether the full primary may have an
 * eviction policy.
 */
export const howToMakeRoom = ({ evicts }: { readonly evicts: boolean }): string =>
  evicts
    ? "raise maxmemory, add a primary, or set rebalancer.acceptEvictions if this is a cache"
    : "raise maxmemory or add a primary"

/**
 * Why the shards in `draining` cannot give all their slots away: what the others wait for, or the bytes that are
 * missing. Undefined when they can.
 */
export const findDrainRefusal = (
  primaries: ReadonlyArray<PrimaryView>,
  draining: ReadonlySet<string>,
  rules: MemoryRules,
  waits: ReadonlyArray<SlotWait> = []
): string | undefined => {
  const sources = primaries.filter(({ shard }) => draining.has(shard))
  const others = primaries.filter(({ shard }) => !draining.has(shard))
  if (sources.length === 0) return undefined
  const names = sources
    .map(({ address }) => address)
    .toSorted()
    .join(" and ")
  if (others.length === 0) return `no other primary is left to take the slots of ${names}; add a primary`
  const waitsOf = ({ shard }: PrimaryView) => sources.flatMap((source) => waitBetween(waits, source.shard, shard) ?? [])
  const [wait] = others.flatMap(waitsOf)
  const targets = others.filter((other) => waitsOf(other).length < sources.length)
  const isStranded = ({ shard }: PrimaryView) => others.every((other) => waitBetween(waits, shard, other.shard))
  if (sources.some(isStranded)) return wait?.sentence
  const needed = sources.reduce((sum, { usage }) => sum + usage.dataBytes, 0)
  const room = targets.reduce((sum, { usage }) => sum + Math.max(0, roomOf(usage, rules)), 0)
  if (needed <= room) return undefined
  const evicts = targets.some(({ usage }) => usage.evicts)
  return (
    `the keys of ${names} do not fit: they take ${formatBytes(needed)}, and the other primaries have room for ${formatBytes(room)}, ` +
    `so ${formatBytes(needed - room)} (${Math.ceil(needed - room)} bytes) are missing; ${howToMakeRoom({ evicts })}` +
    (wait === undefined ? "" : `; besides, ${wait.sentence}`)
  )
}
