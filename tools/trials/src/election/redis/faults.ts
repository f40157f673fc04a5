/** The faults of the trial on Redis. */
import type { RedisSetup } from "@coterie/tools-engines"
import type { Wan } from "@coterie/tools-wan"
import { Effect } from "effect"

import { flush, type RedisSetupName, restartPrimary, stopReplication, tag } from "../../harness/redisSetups.ts"
import { type Contender, leaseMillis, moveLeaders } from "./contenders.ts"

const faults = [
  "failover that loses writes",
  "FLUSHALL",
  "primary cut off with the leader",
  "restart",
  "split of the servers",
  "processes start during a split",
  "silent cut past repl-timeout",
  "takeover that a primary misses",
  "split after another shard has failed over"
] as const

/** The name of a fault. */
export type Fault = (typeof faults)[number]

/** The faults that can strike a setup. The last two need a Cluster. */
export const faultsOf = (name: RedisSetupName): ReadonlyArray<Fault> =>
  name.endsWith("cluster") ? faults : faults.slice(0, -2)

/** What a fault strikes. */
interface Stage {
  readonly setup: RedisSetup
  readonly wan: Wan
  readonly all: ReadonlyArray<Contender>
}

type Placed = { readonly machine: number }
type Shard = Effect.Success<ReturnType<RedisSetup["settled"]>>

/** Long enough for a failover, for the wait at the new primary, and for two leaders to show. */
const splitMillis = 5 * leaseMillis

/**
 * Cuts `side` off from the other servers and Sentinels, and from those of `processes` that are not on it. No packet
 * tells them.
 */
const cutOff = ({ setup, wan }: Stage, side: ReadonlyArray<Placed>, processes: ReadonlyArray<Contender>) => {
  const rest = [...setup.servers, ...setup.sentinels, ...processes].filter((one) => !side.includes(one))
  const set = (partitioned: boolean) =>
    Effect.all(side.flatMap((one) => rest.map((other) => wan.setPair(one.machine, other.machine, { partitioned }))))
  return Effect.acquireRelease(set(true), () => Effect.orDie(set(false)))
}

const configure = ({ setup }: Stage, name: string, during: string, after: string) => {
  const set = (value: string) => Effect.forEach(setup.servers, ({ command }) => command("CONFIG", "SET", name, value))
  return Effect.acquireRelease(set(during), () => set(after))
}

/** The primary keeps all replicas but one, and knows that at once. The processes reach everything. */
const splitServers = Effect.fnUntraced(function* (stage: Stage, { primary, replicas }: Shard) {
  yield* cutOff(stage, [primary, ...replicas.slice(1)], [])
  yield* primary.command("CLIENT", "KILL", "TYPE", "replica")
})

const rejoin = (processes: ReadonlyArray<Contender>) => Effect.forEach(processes, ({ tell }) => tell("join"))

/** Both sides of a Cluster keep two of three primaries, as after a failover whose result one voter never learns. */
const takeOver = Effect.fnUntraced(function* (stage: Stage, { primary, replicas }: Shard, leader: Placed) {
  const { primary: other, replicas: itsReplicas } = yield* otherShard(stage, primary)
  yield* configure(stage, "cluster-require-full-coverage", "no", "yes")
  yield* cutOff(stage, [primary, other, ...itsReplicas, leader], stage.all)
  yield* Effect.forEach(replicas, ({ command }) => command("CLUSTER", "FAILOVER", "TAKEOVER"))
})

/**
 * Another shard fails over while the leader keeps its connections. Its former primary is then cut off with the lease's
 * primary, so the leader reaches two of the three primaries that it first saw.
 */
const reshapeAndSplit = Effect.fnUntraced(function* (stage: Stage, { primary, replicas }: Shard, leader: Placed) {
  const { primary: former, replicas: successors } = yield* otherShard(stage, primary)
  yield* Effect.forEach(successors, ({ command }) => command("CLUSTER", "FAILOVER"))
  yield* Effect.repeat(Effect.delay(former.command("ROLE"), 100), {
    until: (role) => String(role).startsWith("slave"),
    times: 100
  })
  // The other primaries must have heard of it to count the new primary's vote.
  yield* Effect.sleep(leaseMillis / 3)
  yield* configure(stage, "cluster-node-timeout", "60000", yield* nodeTimeoutOf(primary))
  yield* cutOff(stage, [primary, former, leader], stage.all)
  yield* Effect.forEach(replicas, ({ command }) => command("CLUSTER", "FAILOVER", "FORCE"))
})

const nodeTimeoutOf = ({ command }: Shard["primary"]) =>
  Effect.map(command("CONFIG", "GET", "cluster-node-timeout"), (pair) => String(pair).replace(/^.*,/, ""))

/** The keys `b` and `c` are in the first and the second of three shards. */
const otherShard = ({ setup }: Stage, primary: Placed) =>
  Effect.flatMap(setup.settled("b"), (shard) =>
    shard.primary === primary ? setup.settled("c") : Effect.succeed(shard)
  )

/** Makes the process at `turn` the leader, prepares a fault, and returns it. */
export const prepare = Effect.fnUntraced(function* (fault: Fault, stage: Stage, turn: number) {
  const { all, setup } = stage
  const shard = yield* setup.settled(tag)
  const { primary, replicas } = shard
  const leader = yield* moveLeaders(all, turn)
  const followers = all.filter((one) => one !== leader)
  if (fault === "failover that loses writes") {
    const { failOver } = yield* stopReplication(setup)
    yield* moveLeaders(all, turn + 1)
    return { inject: failOver }
  }
  if (fault === "FLUSHALL") return { inject: flush(setup) }
  if (fault === "restart") return { inject: restartPrimary(setup, 0) }
  const split = {
    "primary cut off with the leader": cutOff(stage, [primary, leader, ...setup.sentinels.slice(0, 1)], all),
    "split of the servers": splitServers(stage, shard),
    // One starts before the failover and finds the old primary; one starts after it.
    "processes start during a split": Effect.all([
      splitServers(stage, shard),
      rejoin([leader]),
      Effect.delay(rejoin(followers.slice(1)), 2 * leaseMillis)
    ]),
    "silent cut past repl-timeout": Effect.all([
      configure(stage, "repl-timeout", "2", "60"),
      cutOff(stage, [primary, ...replicas.slice(1), leader, ...followers.slice(1)], all)
    ]),
    "takeover that a primary misses": takeOver(stage, shard, leader),
    "split after another shard has failed over": reshapeAndSplit(stage, shard, leader)
  }[fault]
  return { inject: Effect.scoped(Effect.all([split, Effect.sleep(splitMillis)], { concurrency: 2 })) }
})
