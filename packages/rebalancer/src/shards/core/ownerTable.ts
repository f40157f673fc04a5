/** The owner of each shard, as every process knows it. Finding an owner is one array lookup. */
import type { TableChanges, TableVersion } from "./messages.ts"

/** The copy of one process. Changed in place. */
export interface OwnerTable {
  /** What the copy was last told; see `TableVersion`. */
  known: TableVersion
  /** Names of nodes, in the order in which they were first heard of. */
  readonly nodes: Array<string>
  /** By shard: index into `nodes`, -1 while nobody owns the shard. */
  readonly owners: Int32Array
  /** By shard: the owner's fencing token. */
  readonly tokens: Float64Array
  /** By shard, where shards have state: the nodes whose copies answer reads, the nearest first. */
  readers?: Map<number, ReadonlyArray<string>>
}

/** The owner of one shard. */
export interface ShardOwner {
  readonly node: string
  readonly token: number
}

/** A table that knows no owner yet. */
export const emptyOwnerTable = (shards: number): OwnerTable => ({
  known: { term: 0, version: 0 },
  nodes: [],
  owners: new Int32Array(shards).fill(-1),
  tokens: new Float64Array(shards)
})

/** The owner of a shard; undefined while there is none, or for a shard that does not exist. */
export const ownerOf = ({ nodes, owners, tokens }: OwnerTable, shard: number): ShardOwner | undefined => {
  const node = nodes[owners[shard] ?? -1]
  return node === undefined ? undefined : { node, token: tokens[shard] ?? 0 }
}

/** Takes changes in that continue what is known; others come too late, or again. Returns the shards that changed. */
export const takeChanges = (
  table: OwnerTable,
  term: number,
  { owners, since, version }: TableChanges
): ReadonlyArray<number> => {
  const known = table.known.term === term ? table.known.version : 0
  if (since > known || version <= known) return []
  table.known = { term, version }
  const changed: Array<number> = []
  for (const { node, readers, shards, token } of owners) {
    const index = node === undefined ? -1 : indexOf(table.nodes, node)
    for (const shard of shards) {
      if (shard < 0 || shard >= table.owners.length) continue
      table.owners[shard] = index
      table.tokens[shard] = token
      if (readers === undefined) table.readers?.delete(shard)
      else (table.readers ??= new Map()).set(shard, readers)
      changed.push(shard)
    }
  }
  return changed
}

const indexOf = (nodes: Array<string>, node: string): number => {
  const found = nodes.indexOf(node)
  return found >= 0 ? found : nodes.push(node) - 1
}
