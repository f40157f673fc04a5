/** The placement port over a cluster: who owns which slot, and what each slot cost between two readings. */
import { monotonicMillis } from "@coterie/membership"
import { type Placement, PlacementUnavailable } from "@coterie/rebalancer/internal/Placement"
import { Duration, Effect, Latch, Semaphore } from "effect"

import { explainUnknownLoads, type PrimaryView } from "./core/clusterView.ts"
import { predictionErrors, sharesOf } from "./core/predictionError.ts"
import { loadDimensions, loadsBetween, type Reading } from "./core/slotLoads.ts"
import { snapshotOf, withWaits } from "./core/snapshotOf.ts"
import type { Cluster } from "./makeCluster.ts"
import { reportPredictionError } from "./migrationMetrics.ts"
import { askNodes, explainError } from "./observe.ts"
import { rulesOf } from "./ValkeyOptions.ts"

/** The port, and a way to begin again. */
export interface ClusterPlacement {
  readonly service: Placement["Service"]
  /**
   * Takes a new first reading, as the counters of slots that moved begin again. The next loads tell whether these slots
   * bring what was expected.
   */
  readonly restart: (moved: ReadonlyArray<number>) => Effect.Effect<void>
  /** Has the snapshot in progress, or else the next one, measure loads for a second at most. */
  readonly hurry: Effect.Effect<void>
  /** A snapshot that waits for a second reading only if a primary has load to measure. */
  readonly readPromptly: Placement["Service"]["read"]
}

/**
 * Loads are measured over at least this long when an operator is waiting. A drain moves all slots, so rough loads will
 * do.
 */
const hurriedMillis = 1000

/** Makes the port. The first snapshot takes as long as `window`; later ones compare with the reading of the one before. */
export const makePlacement = (cluster: Cluster): ClusterPlacement => {
  const { options } = cluster
  const turn = Semaphore.makeUnsafe(1)
  let last: Reading | undefined
  const judge = makeJudge()
  const hurried = Latch.makeUnsafe()

  const take = takeReading(cluster)

  const compare = Effect.gen(function* () {
    last ??= (yield* take).reading
    const age = (yield* monotonicMillis) - last.atMillis
    yield* Effect.raceFirst(
      Effect.sleep(Math.max(0, Duration.toMillis(options().window) - age)),
      Effect.delay(hurried.await, Math.max(0, hurriedMillis - age))
    )
    const { reading, view } = yield* take
    const loads = loadsBetween(last, reading)
    last = reading
    return { view, loads }
  })

  const compareIfLoaded = Effect.gen(function* () {
    const { reading, view } = yield* take
    last = reading
    const isLoaded = view.primaries.some(
      ({ address, usage }) => usage.isIdle !== true && !reading.keysOnly.includes(address)
    )
    // Compared with itself, a reading shows keys and memory, and no rates.
    const earlier = { ...reading, atMillis: reading.atMillis - 1000 }
    return isLoaded ? yield* compare : { view, loads: loadsBetween(earlier, reading) }
  })

  const readBy = Effect.fnUntraced(
    function* (measure: typeof compare) {
      const first = yield* measure
      // After a move, a failover or a restart it takes another reading to compare with.
      const { loads, view } = first.loads._tag === "Known" ? first : yield* compare
      if (loads._tag === "Known") {
        const rules = rulesOf(options())
        const { waits } = yield* cluster.readiness(view)
        const snapshot = snapshotOf(view, loads.load, rules, cluster.slotsWithLargeKeys())
        yield* judge.take(snapshot.shards.load)
        return withWaits(snapshot, waits)
      }
      return yield* new PlacementUnavailable({ detail: explainUnknownLoads(view, loads.slots) })
    },
    Effect.mapError(unavailable),
    Effect.ensuring(hurried.close),
    (read) => turn.withPermits(1)(read)
  )

  return {
    service: { isCpuRelative: true, read: readBy(compare) },
    readPromptly: readBy(compareIfLoaded),
    hurry: Effect.asVoid(hurried.open),
    restart: (moved) => {
      judge.expect(moved)
      return Effect.match(take, {
        onSuccess: ({ reading }) => void (last = reading),
        onFailure: () => void (last = undefined)
      })
    }
  }
}

const unavailable = (error: PlacementUnavailable | Parameters<typeof explainError>[0]): PlacementUnavailable =>
  error._tag === "PlacementUnavailable" ? error : new PlacementUnavailable({ detail: explainError(error) })

/** Reads the counters, and switches them on where they are off and that is allowed. */
const takeReading = Effect.fnUntraced(function* (cluster: Cluster) {
  const view = yield* cluster.observe
  const reading = yield* cluster.readCounters(view)
  const off = view.primaries.find(({ address }) => address === reading.keysOnly.toSorted()[0])
  if (off !== undefined && !cluster.options().acceptKeysOnly) {
    if (!cluster.options().enableSlotStats) return yield* new PlacementUnavailable({ detail: explainStatsOff(off) })
    yield* enableSlotStats(cluster)
  }
  return { view, reading }
})

/** Compares what slots carried when they were moved with what they carry at their new owners. */
const makeJudge = () => {
  let latest: Float64Array | undefined
  let moved: ReadonlyArray<number> = []
  const width = loadDimensions.length
  return {
    expect: (slots: ReadonlyArray<number>): void => void (moved = [...moved, ...slots]),
    take: Effect.fnUntraced(function* (load: Float64Array) {
      const before = latest
      const slots = moved
      latest = load
      moved = []
      if (before === undefined || slots.length === 0) return
      const errors = predictionErrors(sharesOf(before, width, slots), sharesOf(load, width, slots))
      for (const [index, dimension] of loadDimensions.entries()) yield* reportPredictionError(dimension, errors[index])
    })
  }
}

/** Names the primary and the remedy. */
export const explainStatsOff = ({ address, version }: PrimaryView): string =>
  `${address} does not count load by slot: set enableSlotStats: true (an agent's rebalancer.enableSlotStats), or run ` +
  `CONFIG SET cluster-slot-stats-enabled ${version.name === "Redis" ? '"cpu net"' : "yes"} on every node, replicas too, and write it to their configuration files`

/**
 * Redis refuses `yes` unless it has counted memory from its start. The shorter list comes second, because it ends that
 * count for good.
 */
const enableSlotStats = ({ send, shards }: Cluster) =>
  Effect.flatMap(shards, (all) =>
    askNodes(all, (address) => {
      const set = (value: string) => send(address, "CONFIG SET", "cluster-slot-stats-enabled", value)
      return set("yes").pipe(
        Effect.catchIf(
          ({ isRefusal }) => isRefusal,
          (error) => Effect.mapError(set("cpu net"), () => error)
        )
      )
    })
  )
