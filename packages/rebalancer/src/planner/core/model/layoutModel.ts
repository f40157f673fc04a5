/** These types describe the planner's working copy. `layout.ts`, `rules.ts` and `tenants.ts` build and read it. */

/**
 * Arrays by shard (S), node (N), dimension (D), copy (R) and tenant (T); only `home`, `guests` and what is counted by
 * node change.
 */
export interface Layout {
  readonly shards: number
  readonly nodes: number
  readonly dimensions: number
  readonly copies: number
  /** S x R: the node of each copy, -1 for none. */
  readonly home: Int32Array
  /** S x R: `home` at the start. */
  readonly start: Int32Array
  /** S x D: what the leading copy costs. */
  readonly lead: Float64Array
  /** S x D: what every other copy costs. */
  readonly follow: Float64Array
  /** S: what it costs to move a copy, 1 and its part of the mean size; undefined where all cost the same. */
  readonly cost: Float64Array | undefined
  /** A copy's part of the mean size times this is its part of a node's fair share of all data. */
  readonly dataPerCost: number
  /** N x D */
  readonly load: Float64Array
  /** N: copies; they decide between nodes that are equally loaded. */
  readonly held: Int32Array
  /** T x N: copies of each tenant's shards; empty without tenants. */
  readonly tenantCopies: Int32Array
  /** N x D: load times this is the ratio. */
  readonly perShare: Float64Array
  /** D: a load times this is its part of all that can be spread. */
  readonly shareOfAll: Float64Array
  /** D: the smallest `perShare` of an open node, which is the one with the largest capacity. */
  readonly leastPerShare: Float64Array
  /** N: the node's smallest part of the open nodes' capacity, in any dimension. */
  readonly capacityShare: Float64Array
  /** N: 1 where shards may be placed and taken for balance. */
  readonly open: Uint8Array
  /** N: 1 where the load of a copy is not a finite number of at least 0, so that nobody knows what the node carries. */
  readonly unreadable: Uint8Array
  /** N: 1 where no shard may stay. */
  readonly closing: Uint8Array
  /**
   * Rows of copies, grouped by the node that had them at the start: those of node n are `residents[firstResident[n] ..<
   * firstResident[n + 1]]`.
   */
  readonly residents: Int32Array
  readonly firstResident: Int32Array
  /** Rows that came to each node since; a row that left again is still listed. */
  readonly guests: ReadonlyArray<Array<number>>
  readonly rules: Rules
}

/** The constraints of a snapshot by index. */
export interface Rules {
  /** One entry per level of failure domains, widest first. */
  readonly levels: ReadonlyArray<DomainLevel>
  /** S: how many copies each shard should have, 0 for as many as it has; undefined if no shard states a number. */
  readonly wanted?: Int32Array | undefined
  /** Whether a shard without an owner must stay so, because no copy can be added. */
  readonly leavesOrphans?: boolean
  /** Whether copies move only to empty a node. */
  readonly onlyEmpties?: boolean
  /** Whether neighbouring shards should move together. */
  readonly prefersRuns?: boolean
  /** Node that a pinned shard's leading copy belongs on, by shard. */
  readonly pins: ReadonlyMap<number, number>
  /** By shard: 1 where only a repair may move it, since it is pinned, moving already, or moved too recently. */
  readonly resting: Uint8Array
  /** N x D: the most load that a node may be given; undefined without limits. */
  readonly limits: Float64Array | undefined
  /** D: whether the dimension is an amount. A node above its limit of an amount takes no shard, not even an empty one. */
  readonly isAmount?: ReadonlyArray<boolean>
  /** Whether the shard may neither move to the node nor be led from there. Undefined without a backoff. */
  readonly avoids?: ((shard: number, node: number) => boolean) | undefined
  /** Undefined without tenants. */
  readonly tenants: Tenants | undefined
  /** The caller's `PenaltyOf`. `from` is -1 for a copy that is added, and `to` for one that is dropped. */
  readonly penalty?: (
    layout: Layout,
    move: { readonly row: number; readonly from: number; readonly to: number; readonly isRepair: boolean }
  ) => number
  /** Whether a copy can break a rule where it is, on a node that may keep its copies. */
  readonly mayMisplace: boolean
  /** Whether copies compete for room, so that one may have to give way to another. */
  readonly isRoomScarce: boolean
  /** Whether a rule other than the limits may allow a move only after other moves. */
  readonly dependsOnOrder: boolean
}

/** The failure domains of one level, for instance racks. */
export interface DomainLevel {
  /** The domain of each node; a node that names none is a domain of its own. */
  readonly domainOf: Int32Array
  /** Most copies of a shard in one domain that spread well: copies divided by domains, rounded up. */
  readonly copiesMax: number
  /** The same by the number of copies that the shard should have. It is higher where some domains have too few nodes. */
  readonly copiesMaxByWanted?: ReadonlyArray<number>
}

/** The tenants (T) of a snapshot by index. */
export interface Tenants {
  /** S: the tenant of each shard, -1 for none. */
  readonly ofShard: Int32Array
  /** T x N: 1 where the node has the attributes that the tenant asks for. */
  readonly suits: Uint8Array
  /** T x N: 1 where one of the tenant's shards is pinned to a node that can take it. */
  readonly isPinned?: Uint8Array
  /** T: the one node on which a scattered tenant gathers, or -1 (`repair/gatherTenants.ts`). */
  readonly gathersAt?: Int32Array
  /** T x N: the most copies that balancing brings a node to, or leaves it with. Undefined if no tenant has `spread`. */
  readonly spreadMax: Float64Array | undefined
  /** T */
  readonly perNodeMax: Float64Array
  readonly nodesMax: Float64Array
}
