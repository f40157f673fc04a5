/** Draws trees of calls between shards, and the orderly change that they run through. */
import { makeRandom, type Random } from "../Random.ts"

/** How many kinds of shards the calls cross. */
export const kindCount = 3

/** How long trees arrive, in ms. The change ends before that. */
export const loadMillis = 15_000

const depthMax = 4

/** How many calls a handler has open at once. */
export const fanOutAtOnce = 8

/** One call, and the calls that its handler makes. */
export interface CallTree {
  readonly kind: number
  readonly key: string
  /** How long the handler works before it makes its calls. */
  readonly workMillis: number
  /** Whether the handler has a worker of its shard make the calls, and waits for it. */
  readonly isByWorker: boolean
  readonly calls: ReadonlyArray<CallTree>
}

/** Each of these is drawn independently of the others. */
export interface Conditions {
  readonly change: "deploy" | "scaleOut" | "drain"
  readonly treesPerSecond: number
  /** Without it, every handler works for less than 50 ms. */
  readonly hasSlowHandlers: boolean
  /** Calls of a key run one at a time, and keys are few. */
  readonly hasContendedKeys: boolean
  readonly hasWideFanOuts: boolean
  /** Each shard has a worker that calls all the time. */
  readonly hasWorkers: boolean
  /** Some handlers wait for a worker that makes their calls, which then have no label. */
  readonly hasMailboxes: boolean
  readonly hasFinalizers: boolean
}

export interface Scenario extends Conditions {
  readonly seed: number
  readonly trees: ReadonlyArray<CallTree>
}

export const drawScenario = (seed: number): Scenario => {
  const random = makeRandom(seed)
  const conditions: Conditions = {
    change: random.pick(["deploy", "scaleOut", "drain"]),
    treesPerSecond: random.pick([20, 100, 250]),
    hasSlowHandlers: random.chance(0.3),
    hasContendedKeys: random.chance(0.5),
    hasWideFanOuts: random.chance(0.5),
    hasWorkers: random.chance(0.5),
    hasMailboxes: random.chance(0.5),
    hasFinalizers: random.chance(0.5)
  }
  const length = (conditions.treesPerSecond * loadMillis) / 1000
  const trees = Array.from({ length }, () => drawTree(random, conditions, 1))
  return { ...conditions, seed, trees: withKeys(random, conditions, trees) }
}

const drawTree = (random: Random, conditions: Conditions, depth: number): CallTree => {
  const isSlow = conditions.hasSlowHandlers && random.chance(0.02)
  const isWide = conditions.hasWideFanOuts && depth < depthMax && random.chance(0.02)
  const width = isWide ? random.pick([10, 20, 30]) : depth < depthMax ? random.pick([0, 1, 1, 1, 2]) : 0
  return {
    kind: Math.floor(random.between(0, kindCount)),
    key: "",
    workMillis: Math.floor(isSlow ? random.between(100, 600) : random.between(0, 50)),
    isByWorker: conditions.hasMailboxes && random.chance(0.1),
    calls: Array.from({ length: width }, () => drawTree(random, conditions, isWide ? depthMax : depth + 1))
  }
}

/** The share of the time for which a contended key is held. */
const keyUtilization = 0.25

/**
 * Each level of the trees has keys of its own. So no two keys wait for each other, and every call succeeds while no
 * shard moves. All levels share the shards, so calls return to shards that wait for them.
 */
const withKeys = (
  random: Random,
  conditions: Conditions,
  level: ReadonlyArray<CallTree>,
  depth = 1
): Array<CallTree> => {
  if (level.length === 0) return []
  const heldAtOnce = level.reduce((sum, tree) => sum + heldMillis(tree), 0) / loadMillis / kindCount
  const keys = conditions.hasContendedKeys ? Math.ceil(heldAtOnce / keyUtilization) : 10_000
  const below = withKeys(
    random,
    conditions,
    level.flatMap(({ calls }) => calls),
    depth + 1
  )
  let used = 0
  return level.map((tree) => ({
    ...tree,
    key: `${depth}-${Math.floor(random.between(0, keys))}`,
    calls: below.slice(used, (used += tree.calls.length))
  }))
}

/** A call and its reply take about this long on the test cluster. */
const roundTripMillis = 20

const heldMillis = ({ calls, workMillis }: CallTree): number =>
  workMillis +
  Math.ceil(calls.length / fanOutAtOnce) * Math.max(0, ...calls.map((call) => roundTripMillis + heldMillis(call)))

/** A call whose handler makes none, to a key that no tree uses. */
export const leafAt = (kind: number, key: string): CallTree => ({
  kind,
  key: `leaf-${key}`,
  workMillis: 40,
  isByWorker: false,
  calls: []
})
