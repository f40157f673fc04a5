/** Generates small clusters that mix every field of a snapshot, and settings to plan them with. */
import * as fc from "fast-check"

const upTo = (max: number, min = 0) => fc.integer({ min, max })
const often = <A>(value: fc.Arbitrary<A>) => fc.option(value, { nil: undefined, freq: 4 })
const maybe = <A>(value: fc.Arbitrary<A>) => fc.option(value, { nil: undefined, freq: 2 })
const seldom = <A>(value: fc.Arbitrary<A>) =>
  fc.oneof({ weight: 5, arbitrary: fc.constant(undefined) }, { weight: 1, arbitrary: value })
const pair = (value: fc.Arbitrary<number>) => fc.tuple(value, value)

const anyNode = fc.record({
  condition: fc.oneof(
    { weight: 3, arbitrary: fc.constant("active") },
    { weight: 1, arbitrary: fc.constantFrom("draining", "suspect", "dead", "joining", "removed") }
  ),
  domains: pair(upTo(2)),
  capacity: often(pair(upTo(4, 1))),
  limit: often(pair(upTo(250))),
  hasSsd: fc.boolean()
})

/** Nodes are numbers here, and wrap around, so that a cluster stays valid while it shrinks. */
const anyShard = fc.record({
  on: fc.array(upTo(7), { maxLength: 5 }),
  wanted: often(upTo(4, 1)),
  load: pair(upTo(60)),
  followerLoad: often(pair(upTo(30))),
  size: upTo(9),
  tenant: maybe(upTo(1)),
  pin: seldom(upTo(7)),
  pending: seldom(fc.record({ copy: upTo(4), to: upTo(7) })),
  rests: seldom(fc.constant(true))
})

const anyTenant = fc.record({
  requires: seldom(fc.constant(["ssd"])),
  forbids: seldom(fc.constant(["ssd"])),
  perNodeMax: maybe(upTo(3, 1)),
  spareNodes: seldom(upTo(2)),
  spread: fc.boolean()
})

/** Each field is left out of about half of the clusters, since one constraint often hides the faults of another. */
const fields = "conditions capacity limit wanted followers size tenants pins pending amounts".split(" ")

const anyParts = fc.record({
  uses: fc.subarray(fields),
  kind: fc.constantFrom("groups", "groups", "groups", "equal groups", "single copies", "runs"),
  width: upTo(2, 1),
  depth: upTo(2),
  nodes: fc.array(anyNode, { minLength: 2, maxLength: 8 }),
  shards: fc.array(anyShard, { minLength: 1, maxLength: 14, size: "max" }),
  tenants: fc.tuple(anyTenant, anyTenant)
})

const toInput = ({ depth, kind, nodes, shards, tenants, uses, width }) => {
  const idOf = (node: number) => `n${node % nodes.length}`
  const isSingle = kind === "single copies" || kind === "runs"
  const dimensions = ["bytes", "cpu"].slice(0, width)
  const listed = shards.map(({ followerLoad, load, on, size, wanted }) => ({
    replicas: [...new Set(on.map(idOf))].slice(0, isSingle ? 1 : undefined),
    load: (kind === "equal groups" ? [20, 10] : load).slice(0, width),
    ...(wanted !== undefined && !isSingle && (uses.includes("wanted") || kind === "equal groups") && { wanted }),
    ...(followerLoad &&
      uses.includes("followers") &&
      kind === "groups" && { followerLoad: followerLoad.slice(0, width) }),
    ...(uses.includes("size") && { size })
  }))
  /** The most replicas that a shard of this tenant should have; other tenants may have more. */
  const copiesOf = (tenant: number) =>
    Math.max(
      1,
      ...listed
        .filter((_, shard) => shards[shard].tenant === tenant)
        .map(({ replicas, wanted }) => wanted ?? replicas.length)
    )
  const pending = shards.flatMap(({ pending: move }, shard) => {
    const { replicas, wanted = 1 } = listed[shard]
    if (move === undefined || replicas.includes(idOf(move.to))) return []
    const from = replicas.length < wanted ? undefined : replicas[move.copy % replicas.length]
    return [{ shard, from, to: idOf(move.to) }]
  })
  return {
    dimensions,
    nodes: nodes.map(({ capacity, condition, domains, hasSsd, limit }, node) => ({
      id: idOf(node),
      condition: uses.includes("conditions") ? condition : "active",
      ...(depth > 0 && { domains: domains.slice(0, depth).map(String) }),
      ...(capacity && uses.includes("capacity") && { capacity: capacity.slice(0, width) }),
      ...(limit && uses.includes("limit") && { limit: limit.slice(0, width) }),
      ...(hasSsd && uses.includes("tenants") && { attributes: ["ssd"] })
    })),
    shards: listed,
    ...(uses.includes("tenants") && {
      tenants: tenants.map(({ spareNodes, ...needs }, index) => ({
        ...needs,
        spread: needs.spread && spareNodes === undefined,
        nodesMax: spareNodes === undefined ? undefined : copiesOf(index) + spareNodes,
        shards: [...shards.keys()].filter((shard) => shards[shard].tenant === index)
      }))
    }),
    ...(uses.includes("pins") && {
      pins: shards.flatMap(({ pin }, shard) => (pin === undefined ? [] : [{ shard, node: idOf(pin) }]))
    }),
    ...(uses.includes("pending") && {
      pending,
      resting: [...shards.keys()].filter((shard) => shards[shard].rests)
    }),
    ...(uses.includes("amounts") && { amounts: ["bytes"] }),
    ...(kind === "runs" && { prefersRuns: true })
  }
}

/** An input for `makeSnapshot`. */
export const anyCluster = anyParts.map(toInput)

const loadOf = ({ followerLoad, load, replicas, wanted }, d) =>
  load[d] + ((wanted ?? Math.max(1, replicas.length)) - 1) * (followerLoad ?? load)[d]

/** The same, with every limit between 80 and 180 % of the mean load of an active node. */
export const anyTightCluster = fc
  .noBias(fc.tuple(anyCluster, upTo(150, 100), fc.array(pair(upTo(120, 80)), { minLength: 8, maxLength: 8 })))
  .map(([cluster, headroom, percents]) => {
    const active = Math.max(1, cluster.nodes.filter(({ condition }) => condition === "active").length)
    const means = cluster.dimensions.map(
      (_, d) => cluster.shards.reduce((sum, one) => sum + loadOf(one, d), 0) / active
    )
    const limitOf = (node) => means.map((mean, d) => Math.ceil((mean * headroom * percents[node][d]) / 10_000))
    const nodes = cluster.nodes.map((node, index) => Object.assign({}, node, { limit: limitOf(index) }))
    return Object.assign({}, cluster, { nodes })
  })

export const anySettings = fc
  .record(
    {
      maxMoves: fc.constantFrom(1000, 1, 2, 3, 5),
      movesPerNode: upTo(3, 1),
      thresholds: fc.constantFrom({ start: 0.02, settle: 0.01 }, { start: 0.3, settle: 0.1 }),
      seed: upTo(1000)
    },
    { requiredKeys: [], noNullPrototype: true }
  )
  .map(({ thresholds, ...settings }) => Object.assign(settings, thresholds))
