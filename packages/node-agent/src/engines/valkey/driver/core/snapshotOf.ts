/** A cluster as the planner sees it. */
import type { ClusterSnapshot, SnapshotNode } from "@coterie/rebalancer"

import type { ClusterView } from "./clusterView.ts"
import type { JobRules } from "./jobLimits.ts"
import { firstJobKeys, slotKeysMax } from "./pause.ts"
import type { SlotWait } from "./readiness.ts"
import { keysIn, loadDimensions, slotsAbove, withoutNegligibleLoads } from "./slotLoads.ts"
import { slotCount } from "./slots.ts"
import { roomOf } from "./usage.ts"

/**
 * `load` has a row for each slot, in the order of `loadDimensions`. `withLargeKeys` are slots among which a very large
 * key hides.
 */
export const snapshotOf = (
  view: ClusterView,
  load: Float64Array,
  rules: JobRules,
  withLargeKeys: ReadonlyArray<number> = []
): ClusterSnapshot => {
  const { owners } = view
  // Each server lists the shards in an order of its own; equal clusters must give equal plans.
  const primaries = view.primaries.toSorted((a, b) => (a.shard < b.shard ? -1 : 1))
  const indexes = new Map(primaries.map(({ shard }, index) => [shard, index]))
  const replicas = Int32Array.from(owners, (owner) => indexes.get(owner ?? "") ?? -1)
  const allData = primaries.reduce((sum, { usage }) => sum + usage.dataBytes, 0)
  const counted = withoutNegligibleLoads(
    load,
    owners,
    primaries.some(({ usage }) => roomOf(usage, rules) < allData)
  )
  const memory = memoryByNode(counted, replicas, primaries.length)
  // The memory of a machine says little: it may run other servers, or this one in a container.
  const isSized = primaries.every(({ usage }) => usage.hasMaxmemory)
  const largest = Math.max(...primaries.map(({ usage }) => usage.limitBytes))
  const nodes = primaries.map(({ shard, usage }, index): SnapshotNode => {
    const size = isSized ? usage.limitBytes / largest : 1
    const memoryMax = Math.max(0, (memory[index] ?? 0) + roomOf(usage, rules))
    return {
      id: shard,
      condition: "active",
      capacity: loadDimensions.map((name) => (name === "keys" || name === "memory" ? size : 1)),
      limit: loadDimensions.map((name) => (name === "memory" ? memoryMax : Infinity))
    }
  })
  const heavy = slotsAbove(load, slotKeysMax(firstJobKeys(rules.pauseMaxMillis), rules.pauseMaxMillis))
  // A primary that is too full must be relieved, whatever that takes.
  const roomy = new Set(primaries.filter(({ usage }) => roomOf(usage, rules) > 0).map(({ shard }) => shard))
  const staying = new Set([...heavy, ...withLargeKeys.filter((slot) => roomy.has(owners[slot] ?? ""))])
  return {
    dimensions: loadDimensions,
    amounts: ["keys", "memory"],
    prefersRuns: true,
    nodes,
    shards: { count: slotCount, copies: 1, replicas, load: counted, size: keysIn(load) },
    // Slots whose move would hold clients up, or only pass a large key on: the planner moves others instead.
    pins: [...staying].map((slot) => ({ shard: slot, node: owners[slot] ?? "" }))
  }
}

/**
 * The snapshot in which no plan gives a primary slots that it must wait for. An empty primary that can take none is
 * `joining`, so the others share the whole load. For any other wait, the slots of each source are a tenant that keeps
 * off the primaries that wait.
 */
export const withWaits = (snapshot: ClusterSnapshot, waits: ReadonlyArray<SlotWait>): ClusterSnapshot => {
  if (waits.length === 0) return snapshot
  const { nodes, shards } = snapshot
  const tenants = [...Map.groupBy(shards.replicas.keys(), (slot) => nodes[shards.replicas[slot] ?? -1]?.id ?? "")]
  return {
    ...snapshot,
    nodes: nodes.map((node): SnapshotNode => {
      const sources = new Set(waits.flatMap((wait) => (wait.shard === node.id ? wait.sources : [])))
      const isJoining = tenants.every(([source]) => sources.has(source))
      const condition = isJoining ? "joining" : node.condition
      return Object.assign({}, node, { attributes: [...sources].map(waitsFor), condition })
    }),
    tenants: tenants.map(([source, slots]) => ({ shards: slots, forbids: [waitsFor(source)] }))
  }
}

const waitsFor = (source: string): string => `cannot serve ${source}`

const memoryByNode = (load: Float64Array, replicas: Int32Array, nodes: number): Float64Array => {
  const width = loadDimensions.length
  const column = loadDimensions.indexOf("memory")
  const memory = new Float64Array(nodes)
  for (const [slot, node] of replicas.entries())
    if (node >= 0) memory[node] = (memory[node] ?? 0) + (load[slot * width + column] ?? 0)
  return memory
}
