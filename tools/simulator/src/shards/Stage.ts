/** What scripts of faults act on. */
import type { Random } from "../Random.ts"
import type { World } from "../World.ts"
import type { StateSetup, StateWorld } from "./copies/StateWorld.ts"
import type { Database } from "./Database.ts"
import type { ShardMessage, ShardNode } from "./ShardNode.ts"
import type { Watch } from "./Watch.ts"

/** A world of nodes that run shards. */
export type ShardWorld = World<ShardMessage, ShardNode>

/** A world with its watcher. */
export interface Stage {
  readonly world: ShardWorld
  readonly watch: Watch
  /** The users' data and its copies; unused unless the scenario has `state`. */
  readonly data: StateWorld
  /** Where the members meet in a scenario `atStore`, and the database of the process `staging`. */
  readonly database: Database
  readonly stagingDatabase: Database
  /** Longest lease of a shard, and longest time without a leader. */
  readonly leaseMillis: number
  readonly failOverMillis: number
  readonly intervalMillis: number
}

/** A script of faults. */
export interface ShardScenario {
  readonly name: string
  /** Whether finalizers may hang, and coordinators stand still at the worst moment. */
  readonly isWild: boolean
  /** Whether the processes meet at a database. By default they vote. */
  readonly atStore?: boolean
  /** Whether the processes wait out what the database may have forgotten, as with Redis. */
  readonly isRedis?: boolean
  /** The option `storeOutage`. */
  readonly outageMillis?: number
  /** Whether some processes lack `storeOutage`, and the work of some others fails. */
  readonly isMixed?: boolean
  /** Whether some processes settle too soon, as with a shorter `ttl`. */
  readonly hasHasty?: boolean
  /** Whether the world has a place for `staging`. */
  readonly hasStaging?: boolean
  /** What state the shards have; by default none. */
  readonly state?: (random: Random) => StateSetup
  /** Plans the faults; returns when the last one is over, and by when every shard must have an owner. */
  plan(stage: Stage): { readonly calmFromMillis: number; readonly endMillis: number }
}

/** The place of the process that coordinates; the first one while none does. */
export const coordinatorOf = ({ seats }: ShardWorld): string =>
  seats.find(({ node }) => node?.coordinates === true)?.id ?? "a"
