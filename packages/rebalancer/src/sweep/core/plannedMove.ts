/** A decision to move the lead of a shard's group to another node. */
export interface PlannedMove {
  /** The shard that the move is about, from 0. */
  readonly shard: number
  readonly name?: string
  /** The node that leads the group when the move is planned. */
  readonly source: string
  readonly target: string
  /** The group that serves the shard; the shard itself where shards have no groups. */
  readonly group: number
  /** `leader` hands the lead to a node that has a copy, `replica` moves a copy. Left out where only leads move. */
  readonly kind?: "leader" | "replica"
}
