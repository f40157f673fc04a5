/** Runs one scenario of shards with one seed. */
import { shardTiming } from "@coterie/rebalancer/-/src/shards/core/timing.ts"

import { timing as voting } from "../election/run.ts"
import { calm } from "../faults.ts"
import { World } from "../World.ts"
import type { BrokenRule } from "./brokenRules.ts"
import { StateWorld } from "./copies/StateWorld.ts"
import { unsettledCopies } from "./copies/unsettledCopies.ts"
import { Database, staging } from "./Database.ts"
import { type ShardMessage, ShardNode, type ShardNodeOptions } from "./ShardNode.ts"
import type { ShardScenario, Stage } from "./Stage.ts"
import { type ShardMeasure, Watch } from "./Watch.ts"

/** One run. */
export interface ShardRun {
  readonly scenario: ShardScenario
  readonly seed: number
  /** Default 3 to 5, by the seed. */
  readonly nodes?: number | undefined
  readonly broken?: BrokenRule | undefined
  /** Is given a line for everything that happens. */
  readonly trace?: (line: string) => void
}

const handOverMillis = 10_000

/** The timing of `runShards` with a store. */
const election = { ...voting, pollMillis: voting.ttlMillis / 20 }

const failOverOf = ({ atStore = false }: ShardScenario): number =>
  atStore
    ? election.ttlMillis * (1 + election.drift) + 2 * election.pollMillis
    : election.leaseMillis + election.deferMillis + election.heartbeatMillis

/** Runs a scenario and says what it showed. */
export const runShards = ({ broken, nodes, scenario, seed, trace }: ShardRun): ShardMeasure => {
  const failOverMillis = failOverOf(scenario)
  const database = new Database()
  const stagingDatabase = new Database()
  const timing = shardTiming({ intervalMillis: election.heartbeatMillis, failOverMillis })
  if (typeof timing === "string") throw new RangeError(timing)
  const shards = scenario.state === undefined ? 8 : 12
  const members = "abcde".slice(0, nodes ?? 3 + (seed % 3)).split("")
  const world: World<ShardMessage, ShardNode> = new World({
    seed,
    members,
    bystanders: scenario.hasStaging === true ? [staging] : [],
    link: calm,
    clockSkew: election.drift,
    start: (context, now) =>
      new ShardNode(context, now, {
        ...setupOf(world, scenario),
        failOverMillis,
        isRedis: scenario.isRedis === true,
        isHasty: scenario.hasHasty === true && world.random.chance(0.4),
        database: context.id === staging ? stagingDatabase : scenario.atStore === true ? database : undefined,
        timing: broken === "wait" ? { ...timing, waitMillis: timing.leaseMillis / 2 } : timing,
        shards,
        handOverMillis,
        drift: broken === "guard" ? 0 : election.drift,
        finalizerMillis: () => finalizerMillis(world, scenario),
        stallMillis: () => (scenario.isWild && world.random.chance(0.01) ? world.random.between(0, 11_000) : 0),
        noticeMillis: () => world.random.between(0, scenario.isWild ? 300 : 5),
        broken,
        data: scenario.state && data,
        report: (run, news) => (context.id === staging ? undefined : watch.report(run, news))
      })
  })
  const watch = new Watch(world, shards, trace)
  const data: StateWorld = new StateWorld({
    world,
    shards,
    setup: scenario.state?.(world.random),
    fail: (reason) => watch.fail(reason),
    say: (line) => watch.say(line)
  })
  const { intervalMillis, leaseMillis } = timing
  const { calmFromMillis, endMillis } = scenario.plan({
    world,
    watch,
    data,
    database,
    stagingDatabase,
    leaseMillis,
    failOverMillis,
    intervalMillis
  })
  runUntilSettled({ world, watch, data, leaseMillis }, { calmFromMillis, endMillis })
  return watch.measure()
}

/** Once calm, it is enough to see every shard owned and every copy in place for as long as a lease may surprise. */
const runUntilSettled = (
  { data, leaseMillis, watch, world }: Pick<Stage, "data" | "leaseMillis" | "watch" | "world">,
  { calmFromMillis, endMillis }: ReturnType<ShardScenario["plan"]>
): void => {
  const unsettled = (): string | undefined => {
    const unowned = watch.unowned()
    const nodes = world.seats.flatMap(({ node }) =>
      node?.copies ? { copies: node.copies, isDraining: node.host.draining } : []
    )
    return unowned.length > 0 ? `nobody owns ${unowned.join(", ")}` : unsettledCopies(data, nodes)
  }
  let settledAt = Number.POSITIVE_INFINITY
  while (!watch.isBroken && world.now < endMillis && world.now < settledAt + leaseMillis) {
    world.run(Math.min(endMillis, world.now + 1000))
    if (world.now < calmFromMillis) continue
    settledAt = unsettled() === undefined ? Math.min(settledAt, world.now) : Number.POSITIVE_INFINITY
  }
  const left = watch.isBroken ? undefined : unsettled()
  if (left !== undefined) watch.fail(left)
}

/** What a process that starts is made of. */
const setupOf = (
  { random }: World<ShardMessage, ShardNode>,
  { isMixed = false, outageMillis }: ShardScenario
): Pick<ShardNodeOptions, "election" | "work"> => {
  const present = { ...election, outageMillis }
  if (!isMixed) return { election: present, work: undefined }
  if (random.chance(0.25)) return { election, work: undefined }
  return { election: present, work: random.chance(0.2) ? "failing" : "running" }
}

/** Some finalizers take longer than a handover waits. */
const finalizerMillis = ({ random }: World<ShardMessage, ShardNode>, { isWild }: ShardScenario): number => {
  if (isWild && random.chance(0.06)) return random.between(3000, 16_000)
  return random.between(0, 60)
}
