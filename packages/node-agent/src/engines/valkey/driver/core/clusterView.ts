/** What the servers of a cluster say about it at one moment, and what that means for a move. */
import { clientOf } from "./commandLine.ts"
import type { Equipment } from "./equipment.ts"
import { hasEnded, type Migration, type Shard } from "./replies.ts"
import { migrationOf, type ServerVersion } from "./settings.ts"
import { briefSlots, formatSlots, hasSlot, majorityOwners } from "./slots.ts"
import type { Usage } from "./usage.ts"

/** What one primary says. */
export interface PrimaryView {
  readonly address: string
  /** Its id, as `MIGRATESLOTS` names targets. */
  readonly id: string
  /** The shard that it leads. */
  readonly shard: string
  readonly version: ServerVersion
  /** The whole cluster as it sees it. */
  readonly shards: ReadonlyArray<Shard>
  /** Whether it says `cluster_state:ok`. */
  readonly isOk: boolean
  /** Slots that somebody moves key by key. */
  readonly openSlots: ReadonlyArray<number>
  readonly migrations: ReadonlyArray<Migration>
  readonly usage: Usage
  readonly equipment: Equipment
}

export interface ClusterView {
  /** Those that answered. */
  readonly primaries: ReadonlyArray<PrimaryView>
  /** A clause for each shard whose primary did not answer: its address and the reason. */
  readonly unreachable: ReadonlyArray<string>
  /** The shard that owns each slot in the eyes of most primaries. */
  readonly owners: ReadonlyArray<string | undefined>
}

export const viewOf = (primaries: ReadonlyArray<PrimaryView>, unreachable: ReadonlyArray<string>): ClusterView => ({
  primaries,
  // Sorted, so that the same server is named each time.
  unreachable: unreachable.toSorted(),
  owners: majorityOwners(
    primaries.map(({ shards }) => shards),
    primaries.length + unreachable.length
  )
})

/**
 * Why no move may start now, in one sentence; undefined when nothing stands in the way. It passes by itself, or
 * somebody is at work.
 */
export const findObstacle = (view: ClusterView): string | undefined => {
  const { owners, primaries, unreachable } = view
  const blocked = unreachable[0] ?? findOpenSlots(view)
  if (blocked !== undefined) return blocked
  for (const primary of primaries) {
    const own = primary.isOk ? runningMigration(primary) : `${primary.address} says that the cluster is not ok`
    if (own !== undefined) return own
  }
  const disputed = owners.flatMap((owner, slot) => (owner === undefined ? [slot] : []))
  return disputed.length === 0 ? undefined : `the primaries do not agree who owns ${briefSlots(disputed)}`
}

const runningMigration = ({ address, migrations }: PrimaryView): string | undefined => {
  const running = migrations.find((job) => !hasEnded(job))
  if (running?.state === "retrying")
    return `${address} keeps trying a migration that fails: run CLUSTER MIGRATION CANCEL ID ${running.name} there`
  return running && `${address} is at migration ${running.name}, which has not ended yet`
}

/** Which slots are moving, in one sentence; undefined when none is. */
export const findMovingSlots = (view: ClusterView): string | undefined =>
  findOpenSlots(view) ?? view.primaries.map(runningMigration).find((sentence) => sentence !== undefined)

/** Why two readings gave no load for these slots; `view` belongs to the second reading. */
export const explainUnknownLoads = ({ owners, unreachable }: ClusterView, slots: ReadonlyArray<number>): string => {
  if (unreachable[0] !== undefined) return unreachable[0]
  const unowned = slots.filter((slot) => owners[slot] === undefined)
  return unowned.length > 0
    ? `the primaries name no owner for ${briefSlots(unowned)}`
    : `${briefSlots(slots)} moved while the load was being measured, or a failover or restart reset their counters; try again in a few seconds`
}

/**
 * Whether most primaries place the slots in the shard of this server. The shard is found by its server, because on
 * Redis a shard's id can change when a server joins it, as a source does that has given its last slot away.
 */
export const areInShardOf = (
  { primaries, unreachable }: ClusterView,
  slots: ReadonlyArray<number>,
  server: string
): boolean => {
  const agreeing = primaries.filter(({ shards }) => {
    const owned = shards.find(({ nodes }) => nodes.some(({ id }) => id === server))?.slots ?? []
    return slots.every((slot) => hasSlot(owned, slot))
  })
  return 2 * agreeing.length > primaries.length + unreachable.length
}

/**
 * How to close slots that are half moved, as advice that ends in a command. The tool gives a slot to the server with
 * more of its keys before it moves the rest, and a source that loses a slot deletes its keys.
 */
export const closeOpenSlots = (client: string, address: string): string =>
  `first MIGRATE their remaining keys to the target with REPLACE, because --cluster fix may delete those; then run ${client} --cluster fix ${address}`

/** Slots that another tool moves key by key, or has left half moved, with the remedy; undefined when there are none. */
export const findOpenSlots = ({ primaries }: ClusterView): string | undefined => {
  const [open] = primaries
    .filter(({ openSlots }) => openSlots.length > 0)
    .toSorted((a, b) => a.address.localeCompare(b.address))
  if (open === undefined) return undefined
  return (
    `${open.address} has slots open for a move key by key (${formatSlots(open.openSlots)}), and no other slot can move meanwhile: ` +
    `if no tool is moving them, ${closeOpenSlots(clientOf(open.version), open.address)}`
  )
}

/** A primary that cannot take part in an atomic migration with the others; undefined when all can. */
export const findOldServer = ({ primaries }: ClusterView): string | undefined => {
  const first = primaries[0]?.version.name
  const old = primaries.find(({ version }) => migrationOf(version) === "keys" || version.name !== first)
  if (old === undefined) return undefined
  const { name, version } = old.version
  return `${old.address} runs ${name} ${version}: slots are moved for you from Valkey 9 on and from Redis 8.4 on, if all primaries run the same of the two`
}
