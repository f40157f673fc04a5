/** The faults of one seed: each kind once, in an order and with details that only the seed determines. */
import { type Draw, drawFrom } from "../harness/randomNumbers.ts"
import { isRedis, type RedisSetupName } from "../harness/redisSetups.ts"

/** Where the processes meet. */
export type Place = "postgres" | "peers" | "kubernetes" | RedisSetupName

/** Faults that need a store. */
const forgetting = ["emptied", "restored"] as const

const faultsOfStore = { peers: [], postgres: forgetting, kubernetes: [...forgetting, "rotated"] } as const

const faultsOfRedis = ["emptied", "restarted", "failedOver"] as const

const others = ["kill", "pause", "terminate", "block", "cut", "hang", "throw", "unsendable", "storeDown"] as const

/** One fault. Each kind reads the details that apply to it. */
export interface Fault {
  readonly kind: (typeof forgetting | typeof faultsOfRedis | typeof others)[number] | "rotated"
  /** The coordinator, or the first or second of the other hosts. */
  readonly victim: "coordinator" | 0 | 1
  readonly millis: number
  /** Selects among the forms of a kind, such as the links that a cut affects. */
  readonly variant: number
  /**
   * Whether the cluster recovers first; otherwise this fault strikes while the cluster is recovering from the previous
   * one.
   */
  readonly awaitsRecovery: boolean
}

/** Plans a run. The durations suit a lease of 1 s: most faults outlast the shards' leases, and some end near that limit. */
export const planFaults = (seed: number, place: Place): ReadonlyArray<Fault> => {
  const draw = drawFrom(2 * seed + (place === "peers" ? 1 : 0))
  const kinds = shuffle([...others, ...(isRedis(place) ? faultsOfRedis : faultsOfStore[place])], draw)
  // Every run loses a coordinator for good.
  const deposing = draw.pick(["kill", "terminate"])
  return kinds.map((kind) => ({
    kind,
    victim: kind === deposing ? "coordinator" : draw.pick(["coordinator", "coordinator", 0, 1]),
    millis: kind === "storeDown" || draw.below(3) > 0 ? 2500 + draw.below(1000) : 300 + draw.below(2000),
    variant: draw.below(12),
    // Tokens are promised across a store that forgets only while the processes reach each other.
    awaitsRecovery: draw.below(3) > 0 || [...forgetting, ...faultsOfRedis].some((one) => one === kind)
  }))
}

/**
 * The standbys of a run; undefined for shards without state. Each seed has state at one of the two places, so seeds 1
 * and 2 cover all four combinations. Most runs have one standby.
 */
export const planStandbys = (seed: number, place: Place): number | undefined =>
  (seed % 2 === 1) === (place !== "peers") ? [2, 1, 1, 0, 1][seed % 5] : undefined

const shuffle = <A>(items: ReadonlyArray<A>, draw: Draw): ReadonlyArray<A> =>
  items
    .map((item) => ({ item, rank: draw.next() }))
    .toSorted((left, right) => left.rank - right.rank)
    .map(({ item }) => item)
