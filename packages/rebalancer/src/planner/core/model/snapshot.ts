/**
 * A snapshot is the planner's input. It holds the owners and loads of all shards at one moment.
 *
 * It is plain data without clocks or handles, so it can be stored, replayed, and sent to a worker. Nodes are few, so
 * they are objects. There may be a million shards, so each of their properties is one array.
 */
import { findInputFault, findShapeFault, show } from "./shapes.ts"

/**
 * What a node may do. `active` gives and takes; `joining` and `suspect` keep what they have and get nothing;
 * `draining`, `dead` and `removed` are emptied before anything else moves, and get nothing.
 */
export type NodeCondition = "active" | "joining" | "suspect" | "draining" | "dead" | "removed"

/** Describes one entry of a snapshot's `nodes`. */
export interface SnapshotNode {
  /** The name of the node. */
  readonly id: string
  /**
   * An `active` node gives and takes shards. A `joining` or `suspect` node keeps what it has. A `draining`, `dead` or
   * `removed` node is emptied first.
   */
  readonly condition: NodeCondition
  /**
   * How much the node can carry in each dimension, in any unit that all nodes share. Default: the mean of the nodes
   * that state one.
   */
  readonly capacity?: ReadonlyArray<number>
  /** The most load that may be placed here in each dimension, or `Infinity`. A node above its limit is relieved first. */
  readonly limit?: ReadonlyArray<number>
  /** The node's failure domains, widest first: `["eu-1", "eu-1a", "rack 7"]`. Copies of a shard are spread over them. */
  readonly domains?: ReadonlyArray<string>
  /** Labels that tenants can require or forbid, such as `["ssd", "eu"]`. */
  readonly attributes?: ReadonlyArray<string>
  /**
   * How busy the node is, including work that is not in its shards: 0 is idle, and 1 is fully busy. Only the loop's
   * `backpressureCpu` reads it.
   */
  readonly cpu?: number | undefined
}

/** Holds each property of the shards as one array. The shards' ids are 0 to `count - 1`. */
export interface ShardColumns {
  readonly count: number
  /** Most copies that a shard has: the width of a row of `replicas`. */
  readonly copies: number
  /** `replicas[shard * copies + k]` is the index of the node with copy k, -1 for none. Copy 0 leads. */
  readonly replicas: Int32Array
  /** `load[shard * dimensions + d]` is what the leading copy costs its node in dimension d. */
  readonly load: Float64Array
  /** The same for every other copy. Default: as much as the leading one. */
  readonly followerLoad?: Float64Array
  /**
   * How much data a copy of each shard has, in any unit. The more data a move for balance copies, the more it must
   * gain. Default: all the same.
   */
  readonly size?: Float64Array
  /** A unique name for each shard, which plans and explanations then use. */
  readonly names?: ReadonlyArray<string>
  /**
   * How many copies each shard should have, at most `copies`. The planner adds and drops copies to match. With 0, a
   * shard keeps its number.
   */
  readonly wanted?: Int32Array
}

/** A shard that operators placed. */
export interface Pin {
  readonly shard: number
  /** Where its leading copy belongs. */
  readonly node: string
}

/** A tenant is a set of shards, such as those of one customer, that need the same from their nodes. */
export interface Tenant {
  /** The tenant's shards. A shard has at most one tenant. */
  readonly shards: ReadonlyArray<number>
  /** Attributes that a node must have to hold a copy of these shards. */
  readonly requires?: ReadonlyArray<string>
  /** Attributes that such a node must not have. */
  readonly forbids?: ReadonlyArray<string>
  /** Maximum number of copies on one node: 1 keeps them apart. */
  readonly perNodeMax?: number
  /** Maximum number of nodes with copies: 1 keeps them together. */
  readonly nodesMax?: number
  /**
   * Keeps each node within its share of the copies, rounded up, plus one. A repair may exceed that if no other node can
   * take the copy.
   */
  readonly spread?: boolean
}

/** A move that has begun and that the replicas do not show yet. */
export interface PendingMove {
  readonly shard: number
  /** Undefined for a shard without an owner, and for a copy that is being added. */
  readonly from: string | undefined
  readonly to: string
}

/** The nodes and shards whose steps keep failing. */
type Backoff = Readonly<{
  /** These nodes get nothing, and balancing leaves them out. */
  nodes: ReadonlyArray<string>
  /** Each of these shards avoids its `targets`. Without `targets`, it takes no step at all. */
  shards: ReadonlyArray<{ readonly shard: number; readonly targets?: ReadonlyArray<string> }>
}>

/** A snapshot holds all input of a plan. */
export interface ClusterSnapshot {
  /** The kinds of load, such as `["cpu", "bytes", "keys"]`. Each kind is balanced separately. */
  readonly dimensions: ReadonlyArray<string>
  /** The nodes, each with its condition. */
  readonly nodes: ReadonlyArray<SnapshotNode>
  /** The owners and loads of all shards, as columns. `makeSnapshot` builds them from objects. */
  readonly shards: ShardColumns
  /** Shards that stay where operators put them. A pin yields to its tenant's rules, and its node needs room. */
  readonly pins?: ReadonlyArray<Pin>
  /**
   * Shards that belong together, and the nodes that may hold them. A shard that no node can take stays, and the plan
   * lists it under `stranded`.
   */
  readonly tenants?: ReadonlyArray<Tenant>
  /** Moves in progress. The planner treats them as done, and does not move those shards again. */
  readonly pending?: ReadonlyArray<PendingMove>
  /** Shards that balancing leaves alone for now, for instance because they have just moved. */
  readonly resting?: ReadonlyArray<number>
  /**
   * Dimensions that are an amount, such as memory, rather than a rate. The planner uses their latest reading instead of
   * an average, and gives nothing to a node above its limit.
   */
  readonly amounts?: ReadonlyArray<string>
  /**
   * Prefers to move runs of neighbouring shards, for clients that load the owners as ranges. Only for shards with one
   * copy.
   */
  readonly prefersRuns?: boolean
  /**
   * Steps that cannot be taken now: `adds` or `drops` of replicas, or `balancing`, which is every move that does not
   * empty a node. The loop sets it.
   */
  readonly without?: ReadonlyArray<"adds" | "drops" | "balancing">
  /**
   * Shards whose last move failed, the oldest failure first. Equally urgent moves of other shards go first. The loop
   * sets it.
   */
  readonly failed?: ReadonlyArray<number>
  /** The nodes and shards to plan around, because their steps keep failing. The loop sets it. */
  readonly backoff?: Backoff
  /**
   * The caller starts at most this many moves of the first wave, and then plans again. If that cuts the plan short,
   * those moves are an improvement by themselves. The loop sets it.
   */
  readonly movesAtOnce?: number
  /** Another snapshot of the same reading follows, so a planner with a memory must not count this one. The loop sets it. */
  readonly isTentative?: boolean
}

/** A shard for `makeSnapshot`. */
export interface SnapshotShard {
  /** A unique name, which plans and explanations then use. Default: the shard's id. */
  readonly name?: string
  /**
   * Ids of the nodes that have a copy, the leader first; an empty list for a shard without an owner, or for a new
   * group.
   */
  readonly replicas: ReadonlyArray<string>
  /** How many copies the shard should have. The planner adds and drops copies to match. Default: as many as it has. */
  readonly wanted?: number
  /** What the leading copy costs its node, one number per dimension. */
  readonly load: ReadonlyArray<number>
  /** The same for every other copy. Default: `load`. */
  readonly followerLoad?: ReadonlyArray<number>
  /** How much data a copy has, in any unit. Default 0. */
  readonly size?: number
}

/**
 * A snapshot as objects, for `makeSnapshot`. Its fields are those of `ClusterSnapshot`, and refer to a shard by its id
 * or its name.
 */
export interface SnapshotInput extends Pick<ClusterSnapshot, "amounts" | "dimensions" | "prefersRuns"> {
  /** `active` unless it says otherwise. */
  readonly nodes: ReadonlyArray<Omit<SnapshotNode, "condition"> & Partial<Pick<SnapshotNode, "condition">>>
  /** By shard id. */
  readonly shards: ReadonlyArray<SnapshotShard>
  readonly pins?: ReadonlyArray<{ readonly shard: number | string; readonly node: string }>
  readonly tenants?: ReadonlyArray<Omit<Tenant, "shards"> & { readonly shards: ReadonlyArray<number | string> }>
  readonly pending?: ReadonlyArray<{
    readonly shard: number | string
    readonly from?: string | undefined
    readonly to: string
  }>
  readonly resting?: ReadonlyArray<number | string>
}

/**
 * Builds a snapshot from objects. A copy on a node that is not listed counts as one on a removed node. Throws a
 * `RangeError` for a field that is unknown or has the wrong shape, for a name that no shard has, and for a `wanted`
 * that is not a whole number from 1 to 1,000.
 */
export const makeSnapshot = (input: SnapshotInput): ClusterSnapshot => {
  const fault = findInputFault(input)
  if (fault !== undefined) throw new RangeError(fault)
  const { amounts, dimensions, nodes, prefersRuns, shards } = input
  const known: Array<SnapshotNode> = nodes.map((node) =>
    Object.assign({}, node, { condition: node.condition ?? "active" })
  )
  const indexes = new Map(known.map(({ id }, index) => [id, index]))
  const indexOf = (id: string): number => {
    const found = indexes.get(id)
    if (found !== undefined) return found
    indexes.set(id, known.length)
    return known.push({ id, condition: "removed" }) - 1
  }
  const columns = columnsOf(shards, dimensions.length, indexOf)
  return {
    dimensions,
    nodes: known,
    shards: columns,
    ...withShardIds(input, columns.names),
    ...(amounts === undefined ? {} : { amounts }),
    ...(prefersRuns === undefined ? {} : { prefersRuns })
  }
}

const columnsOf = (
  shards: ReadonlyArray<SnapshotShard>,
  width: number,
  indexOf: (node: string) => number
): ShardColumns => {
  const has = (key: keyof SnapshotShard): boolean => shards.some((shard) => shard[key] !== undefined)
  const loads = (loadOf: (shard: SnapshotShard) => ReadonlyArray<number>): Float64Array => {
    const column = new Float64Array(shards.length * width)
    for (let id = 0; id < shards.length; id++) {
      const load = loadOf(shards[id]!)
      for (let d = 0; d < width; d++) column[id * width + d] = load[d] ?? Number.NaN
    }
    return column
  }
  const wanted = has("wanted") ? Int32Array.from(shards, wantedOf) : undefined
  const copies = shards.reduce((most, shard) => Math.max(most, shard.replicas.length, shard.wanted ?? 0), 1)
  const replicas = new Int32Array(shards.length * copies).fill(-1)
  for (let id = 0; id < shards.length; id++) replicas.set(shards[id]!.replicas.map(indexOf), id * copies)
  const size = Float64Array.from(shards, (shard) => shard.size ?? 0)
  return {
    count: shards.length,
    copies,
    replicas,
    load: loads(({ load }) => load),
    ...(has("followerLoad") ? { followerLoad: loads(({ followerLoad, load }) => followerLoad ?? load) } : {}),
    ...(size.some((data) => data > 0) ? { size } : {}),
    ...(has("name") ? { names: shards.map(({ name }, id) => name ?? String(id)) } : {}),
    ...(wanted === undefined ? {} : { wanted })
  }
}

/** Every shard gets room for the largest number of copies, so a slip of the pen must not set it. */
const wantedMax = 1000

const wantedOf = ({ name, wanted }: SnapshotShard, id: number): number => {
  if (wanted === undefined) return 0
  if (Number.isInteger(wanted) && wanted >= 1 && wanted <= wantedMax) return wanted
  throw new RangeError(
    `wanted of shard ${name ?? id} is ${show(wanted)}: it must be a whole number from 1 to ${wantedMax}`
  )
}

const withShardIds = (
  { pending, pins, resting, tenants }: SnapshotInput,
  names: ReadonlyArray<string> = []
): Pick<ClusterSnapshot, "pending" | "pins" | "resting" | "tenants"> => {
  const ids = new Map(names.map((name, id) => [name, id]))
  const idOf = (shard: number | string): number => {
    const id = typeof shard === "number" ? shard : ids.get(shard)
    if (id === undefined) throw new RangeError(`no shard is named ${shard}; use a name or an index of \`shards\``)
    return id
  }
  return {
    ...(pins && { pins: pins.map(({ node, shard }) => ({ shard: idOf(shard), node })) }),
    ...(tenants && {
      tenants: tenants.map((tenant) => Object.assign({}, tenant, { shards: tenant.shards.map(idOf) }))
    }),
    ...(pending && { pending: pending.map(({ from, shard, to }) => ({ shard: idOf(shard), from, to })) }),
    ...(resting && { resting: resting.map(idOf) })
  }
}

/** The shard's name as a field to spread; empty if the snapshot has no names. */
export const nameOf = ({ shards }: ClusterSnapshot, shard: number): { readonly name?: string } =>
  shards.names === undefined ? {} : { name: shards.names[shard]! }

/** Each node's capacity in a dimension. A node that states none gets the mean of those that do, or 1. */
export const capacitiesIn = (nodes: ReadonlyArray<SnapshotNode>, d: number): ReadonlyArray<number> => {
  const stated = nodes.flatMap(({ capacity }) => capacity?.[d] ?? [])
  const mean = stated.length === 0 ? 1 : stated.reduce((sum, one) => sum + one, 0) / stated.length
  return nodes.map(({ capacity }) => capacity?.[d] ?? mean)
}

/** Whether the node may be given shards. */
export const accepts = (condition: NodeCondition): boolean => condition === "active"

/** Whether the node must be left without shards. */
export const mustBeEmptied = (condition: NodeCondition): boolean =>
  condition === "draining" || condition === "dead" || condition === "removed"

/** Says what is wrong with a snapshot, and what would be right; undefined when nothing is. */
export const findSnapshotFault = (snapshot: ClusterSnapshot): string | undefined =>
  findShapeFault(snapshot) ?? findContradiction(snapshot)

const findContradiction = (snapshot: ClusterSnapshot): string | undefined => {
  const { dimensions, nodes, shards } = snapshot
  const { copies, count, followerLoad, load, replicas, size } = shards
  const width = dimensions.length
  if (width === 0) return "dimensions is empty: name at least one kind of load"
  const twice = findRepeated(nodes.map(({ id }) => id))
  if (twice !== undefined) return `two nodes have one id: ${twice}`
  if (copies < 1 || replicas.length !== count * copies) {
    return `shards.replicas has ${replicas.length} entries, ${count} shards of ${copies} copies need ${count * copies}`
  }
  if (load.length !== count * width) {
    return `shards.load has ${load.length} entries, ${count} shards in ${width} dimensions need ${count * width}`
  }
  const stray = replicas.findIndex((node) => node < -1 || node >= nodes.length)
  if (stray >= 0) {
    return `shard ${Math.floor(stray / copies)} has a copy on node ${replicas[stray]}: there are ${nodes.length}`
  }
  if (followerLoad !== undefined && followerLoad.length !== load.length) {
    return `shards.followerLoad has ${followerLoad.length} entries, shards.load has ${load.length}`
  }
  if (size !== undefined && (size.length !== count || !size.every((data) => data >= 0 && data < Infinity))) {
    return `shards.size must have one finite number of at least 0 for each of the ${count} shards`
  }
  return (
    findNodeFault(nodes, width) ?? findGroupFault(snapshot) ?? findShardFault(snapshot) ?? findTenantFault(snapshot)
  )
}

const findRepeated = (names: ReadonlyArray<string>): string | undefined => {
  const seen = new Set<string>()
  return names.find((name) => seen.size === seen.add(name).size)
}

const conditions: ReadonlyArray<NodeCondition> = ["active", "joining", "suspect", "draining", "dead", "removed"]

const findNodeFault = (nodes: ReadonlyArray<SnapshotNode>, width: number): string | undefined => {
  for (const { capacity, condition, id, limit } of nodes) {
    if (!conditions.includes(condition))
      return `condition of ${id} is ${condition}: it must be one of ${conditions.join(", ")}`
    for (const [name, values] of Object.entries({ capacity, limit })) {
      if (values === undefined) continue
      if (values.length !== width)
        return `${name} of ${id} has ${values.length} numbers, ${width} dimensions need ${width}`
      const wrong = values.findIndex((value) => !(value > 0) && !(name === "limit" && value === 0))
      if (wrong >= 0) return `${name} of ${id} is ${values[wrong]} in dimension ${wrong}: it must be above 0`
    }
    const endless = capacity?.find((value) => !Number.isFinite(value))
    if (endless !== undefined) return `capacity of ${id} has ${show(endless)}: it must be a finite number`
  }
  return undefined
}

const findGroupFault = (snapshot: ClusterSnapshot): string | undefined => {
  const { copies, count, names, wanted } = snapshot.shards
  for (const [field, column] of Object.entries({ names, wanted })) {
    if (column !== undefined && column.length !== count)
      return `shards.${field} has ${column.length} entries, but there are ${count} shards`
  }
  const twice = findRepeated(names ?? [])
  if (twice !== undefined) return `two shards have one name: ${twice}`
  const wrong = wanted?.findIndex((number) => number < 0 || number > copies) ?? -1
  if (wrong >= 0)
    return `wanted of shard ${names?.[wrong] ?? wrong} is ${wanted?.[wrong]}: it must be from 0 to shards.copies, which is ${copies}`
  return findDoubleCopy(snapshot)
}

const findDoubleCopy = ({ nodes, shards: { copies, names, replicas } }: ClusterSnapshot): string | undefined => {
  const lastShardOn = new Int32Array(nodes.length).fill(-1)
  for (let row = 0; row < replicas.length; row++) {
    const node = replicas[row]!
    const shard = Math.floor(row / copies)
    if (node < 0) continue
    if (lastShardOn[node] === shard)
      return `shard ${names?.[shard] ?? shard} has two copies on ${nodes[node]!.id}: a node may have one`
    lastShardOn[node] = shard
  }
  return undefined
}

const findShardFault = ({
  nodes,
  pending = [],
  pins = [],
  resting = [],
  shards,
  tenants = []
}: ClusterSnapshot): string | undefined => {
  const named = [
    ...resting,
    ...[...pins, ...pending].map(({ shard }) => shard),
    ...tenants.flatMap((tenant) => tenant.shards)
  ]
  const unknown = named.find((shard) => !Number.isInteger(shard) || shard < 0 || shard >= shards.count)
  if (unknown !== undefined) return `there is no shard ${unknown}: ids are 0 to ${shards.count - 1}`
  const pin = pins.find(({ node }) => nodes.every(({ id }) => id !== node))
  return pin === undefined ? undefined : `shard ${pin.shard} is pinned to ${pin.node}, which is not among the nodes`
}

const findTenantFault = ({ shards, tenants = [] }: ClusterSnapshot): string | undefined => {
  const owned = new Set<number>()
  for (const [
    index,
    { nodesMax = Infinity, perNodeMax = Infinity, shards: own, spread = false }
  ] of tenants.entries()) {
    const shared = own.find((shard) => owned.has(shard))
    if (shared !== undefined) return `shard ${shared} has two tenants: it may have one`
    for (const shard of own) owned.add(shard)
    if (!(perNodeMax >= 1)) return `perNodeMax of tenant ${index} is ${perNodeMax}: it must be at least 1`
    if (typeof spread !== "boolean") return `spread of tenant ${index} is ${show(spread)}: it must be true or false`
    if (spread && nodesMax < Infinity) return `tenant ${index} has both spread and nodesMax: it may have one of them`
    const least = own.reduce((most, shard) => Math.max(most, copiesWantedBy(shards, shard)), 1)
    if (!(nodesMax >= least)) {
      return `nodesMax of tenant ${index} is ${nodesMax}: copies of a shard are on different nodes, so ${least} is the least`
    }
  }
  return undefined
}

/** A shard that states no number keeps the one that it has. */
export const copiesWantedBy = ({ copies, replicas, wanted }: ShardColumns, shard: number): number => {
  const stated = wanted?.[shard] ?? 0
  return stated > 0
    ? stated
    : replicas.subarray(shard * copies, (shard + 1) * copies).filter((node) => node >= 0).length
}
