/** Turns a seed into a cluster's setup and the steps of a run. Equal seeds give equal scripts. */
import { type Draw, drawFrom } from "../../../harness/randomNumbers.ts"

/** Number of shards at the start, and of hosts. Each shard is a primary with one replica, and is named by its index. */
const shardCount = 4

/** The shard that joins during the run. */
export const newShard = shardCount

/** Stands for the shard of a future replica, from `CLUSTER MEET` until `CLUSTER REPLICATE`. */
export const noShard = -1

/** One server. */
export interface ServerPlace {
  readonly shard: number
  readonly host: number
  /** It joins only in a step `Meet`. */
  readonly isLate?: boolean
}

/** A primary on each host, and then its replica on the next host. */
const ringOf = (hosts: number): ReadonlyArray<ServerPlace> =>
  [0, 1].flatMap((copy) => Array.from({ length: hosts }, (_, shard) => ({ shard, host: (shard + copy) % hosts })))

/** What a shard holds at the start. */
export interface ShardData {
  /** Used memory over `maxmemory`. */
  readonly fill: number
  /** Each key's size in bytes is drawn from this list. */
  readonly valueBytes: readonly [number, ...ReadonlyArray<number>]
}

/** How the servers are configured and filled. */
export interface Setup {
  readonly policy: "allkeys-lru" | "noeviction"
  /** Whether a primary that gives its last slot away becomes a replica, as it does by default. */
  readonly allowsReplicaMigration: boolean
  /** Whether the servers count load by slot from their start. Only then does Redis count memory by slot. */
  readonly hasSlotStats: boolean
  readonly shards: ReadonlyArray<ShardData>
  /** The shard whose keys get half of all writes. */
  readonly hotShard: number
  /** The first server of each shard begins as its primary. */
  readonly servers: ReadonlyArray<ServerPlace>
  /** The zone of each host. */
  readonly zones: ReadonlyArray<string>
  readonly preferredZone?: string
}

/** The user that loses a right: that of the agents, or the one with which the servers log in to each other. */
export type User = "agent" | "replication"

/** One thing that the trial does, or waits for. */
export type Step =
  /** With `byAgent`, the drain names the agent beside the primary, if there is one; otherwise the primary's address. */
  | { readonly _tag: "Drain"; readonly shard: number; readonly byAgent: boolean }
  | { readonly _tag: "Undrain"; readonly shard: number }
  | { readonly _tag: "Pause" }
  | { readonly _tag: "Resume" }
  /** `target` is the shard that the latest job went to. */
  | { readonly _tag: "FailOver"; readonly shard: number | "target" }
  /** The same through the agents. */
  | { readonly _tag: "Transfer"; readonly shard: number }
  /** A late server, by its index, joins as an empty primary without functions. */
  | { readonly _tag: "Meet"; readonly server: number }
  /** It becomes the replica that it was meant to be. */
  | { readonly _tag: "Replicate"; readonly server: number }
  /** The new shard gets the clients' functions, and then should get slots. */
  | { readonly _tag: "LoadFunctions" }
  /** The host fails, replicas take over, and it returns. */
  | { readonly _tag: "LoseHost"; readonly host: number }
  /** Waits until no host has two primaries. */
  | { readonly _tag: "AwaitSpread" }
  | { readonly _tag: "KillLeader" }
  | { readonly _tag: "Revoke"; readonly user: User }
  | { readonly _tag: "Grant"; readonly user: User }
  /** Waits until a job begins, so that the next step comes in the middle of a move. */
  | { readonly _tag: "AwaitJob"; readonly from?: number }
  /** Waits until `status` names the right that the user has lost, which holds up the shard's drain. */
  | { readonly _tag: "AwaitProblem"; readonly user: User; readonly shard: number }
  | { readonly _tag: "AwaitEmpty"; readonly shard: number }
  /** Gives the agents time to do what they should not. */
  | { readonly _tag: "Watch" }

/** A whole run. */
export interface Script {
  readonly setup: Setup
  readonly steps: ReadonlyArray<Step>
}

/** Three servers can hold all of this below their reserve of 10 %. Two cannot hold it at all. */
const fills = [0.88, 0.7, 0.45, 0.35]

/** Shards with equal memory differ fiftyfold in their number of keys, and the keys of the last differ 600-fold in size. */
const valueSizes: ReadonlyArray<ShardData["valueBytes"]> = [
  [200, 1000],
  [4000],
  [30_000],
  [100, 100, 100, 100, 100, 100, 100, 60_000]
]

/**
 * The script of a seed. Servers join and a host fails. Episodes that leave all shards in place follow, in any order.
 * Then one drain runs to its end through a failover and a killed agent. The last drain cannot fit. Only at the end does
 * the new shard get the clients' functions.
 */
export const scriptOf = (seed: number): Script => {
  const draw = drawFrom(seed)
  const setup = setupOf(draw)
  const user = draw.pick<User>(["agent", "replication"])
  const [emptied = 0, tooMuch = 0] = shuffled(draw, [0, 1, 2, 3])
  const isFullDrainStuck = toss(draw)
  const other = draw.below(shardCount)
  const episodes: ReadonlyArray<ReadonlyArray<Step>> = [
    drainTakenBack(draw),
    isFullDrainStuck ? [] : [...stuckDrain(draw, other, user), { _tag: "Undrain", shard: other }]
  ]
  const faults: ReadonlyArray<Step> = [
    { _tag: "FailOver", shard: toss(draw) ? emptied : "target" },
    { _tag: "KillLeader" }
  ]
  const fullDrain: ReadonlyArray<Step> = [
    ...(isFullDrainStuck ? stuckDrain(draw, emptied, user) : [drain(draw, emptied)]),
    ...shuffled(draw, faults).flatMap((fault): Array<Step> => [{ _tag: "AwaitJob", from: emptied }, fault]),
    { _tag: "AwaitEmpty", shard: emptied }
  ]
  return {
    setup,
    steps: [
      ...lostHost(draw, setup),
      ...shuffled(draw, episodes).flat(),
      ...(toss(draw) ? paused(fullDrain) : fullDrain),
      drain(draw, tooMuch),
      { _tag: "LoadFunctions" }
    ]
  }
}

const setupOf = (draw: Draw): Setup => {
  const order = shuffled(draw, fills)
  const lateReplica = shardCount + draw.below(shardCount)
  const newHost = draw.below(shardCount)
  const ring = ringOf(shardCount)
  const zones = draw.pick([
    ["a", "b", "c", "d"],
    ["a", "b", "a", "b"],
    ["a", "a", "b", "b"]
  ])
  return {
    policy: draw.pick(["allkeys-lru", "noeviction"]),
    allowsReplicaMigration: toss(draw),
    hasSlotStats: toss(draw),
    shards: shuffled(draw, valueSizes).map((valueBytes, shard) => ({ valueBytes, fill: order[shard] ?? 0 })),
    hotShard: draw.below(shardCount),
    servers: [
      ...ring.map((place, index) => Object.assign(place, { isLate: index === lateReplica })),
      ...[0, 1].map((copy) => ({ shard: newShard, host: (newHost + copy) % shardCount, isLate: true }))
    ],
    zones,
    ...(toss(draw) && { preferredZone: "b" })
  }
}

/**
 * An operator misplaces a primary, and then the loss of a host does. Both happen in a pause, where no job and no
 * placement may begin.
 */
const lostHost = (draw: Draw, { servers }: Setup): ReadonlyArray<Step> => {
  const server = servers.findIndex(({ isLate }) => isLate === true)
  const [shard = 0, host = 0] = shuffled(
    draw,
    [0, 1, 2, 3].filter((one) => one !== servers[server]?.shard)
  )
  return [
    ...paused([
      { _tag: "Transfer", shard },
      { _tag: "Meet", server }
    ]),
    { _tag: "AwaitSpread" },
    { _tag: "AwaitJob" },
    ...paused([
      { _tag: "Replicate", server },
      { _tag: "LoseHost", host },
      { _tag: "Meet", server: 2 * shardCount },
      { _tag: "Meet", server: 2 * shardCount + 1 },
      { _tag: "Replicate", server: 2 * shardCount + 1 },
      { _tag: "Watch" }
    ]),
    { _tag: "AwaitSpread" }
  ]
}

/** Mostly in a pause, where no job at all may begin after the undrain. */
const drainTakenBack = (draw: Draw): ReadonlyArray<Step> => {
  const shard = draw.below(shardCount)
  const steps: ReadonlyArray<Step> = [
    drain(draw, shard),
    { _tag: "AwaitJob", from: shard },
    { _tag: "Undrain", shard },
    { _tag: "Watch" }
  ]
  return draw.next() < 0.75 ? paused(steps) : steps
}

const stuckDrain = (draw: Draw, shard: number, user: User): ReadonlyArray<Step> => [
  { _tag: "Revoke", user },
  drain(draw, shard),
  { _tag: "AwaitProblem", user, shard },
  { _tag: "Grant", user }
]

const drain = (draw: Draw, shard: number): Step => ({ _tag: "Drain", shard, byAgent: toss(draw) })

const paused = (steps: ReadonlyArray<Step>): ReadonlyArray<Step> => [{ _tag: "Pause" }, ...steps, { _tag: "Resume" }]

const toss = (draw: Draw): boolean => draw.next() < 0.5

const shuffled = <A>(draw: Draw, items: ReadonlyArray<A>): ReadonlyArray<A> =>
  items
    .map((item) => ({ item, rank: draw.next() }))
    .toSorted((left, right) => left.rank - right.rank)
    .map(({ item }) => item)
