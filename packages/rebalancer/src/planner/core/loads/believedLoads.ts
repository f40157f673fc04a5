/**
 * Turns a snapshot's readings into the loads to plan with. The loads of leaders and of followers are each averaged by
 * the same rules.
 */
import { isReadable, type Layout, makeLayout } from "../model/layout.ts"
import type { Plan } from "../model/plan.ts"
import type { ClusterSnapshot, ShardColumns } from "../model/snapshot.ts"
import { renumberRestarts, replaceRestarted, type Restarts } from "./restartedLoads.ts"
import { makeSteadiness, renumberReadings, type Steadiness, takeReading } from "./steadiness.ts"

/** What is remembered about the loads of the leaders, or of the followers. */
export interface LoadHistory extends Steadiness {
  readonly restarts: Restarts
}

export interface LoadHistories {
  readonly steadiness: LoadHistory
  /** Undefined while the snapshots have no `followerLoad`. */
  followers?: LoadHistory | undefined
}

export const beginHistory = ({ dimensions, shards }: Layout): LoadHistory => ({
  ...makeSteadiness(shards, dimensions),
  restarts: new Map()
})

/** The same history under new shard ids. `oldIds` has each shard's former id, or -1 for a new shard. */
export const renumberHistory = (history: LoadHistory, oldIds: ReadonlyArray<number>): LoadHistory => ({
  ...renumberReadings(history, oldIds),
  restarts: renumberRestarts(history.restarts, oldIds, history.observed.length)
})

/**
 * Adds the snapshot to the histories. `read` is its layout, and `arrived` are the shards that have just moved. `doubt`
 * is N x D.
 */
export const believeLoads = (
  histories: LoadHistories,
  snapshot: ClusterSnapshot,
  read: Layout,
  arrived: ReadonlyArray<number>
): { readonly shards: ShardColumns; readonly doubt: Float64Array } => {
  const { nodes, shards } = snapshot
  const ids = nodes.map(({ id }) => id)
  const believe = (history: LoadHistory, column: "load" | "followerLoad", reading: Float64Array) => {
    const latest = replaceRestarted(reading, history, { arrived, dimensions: read.dimensions })
    const layout = latest === reading ? read : makeLayout({ ...snapshot, shards: { ...shards, [column]: latest } })
    const steady = takeReading(history, layout, ids, column === "load" ? "leaders" : "followers")
    return { ...steady, load: loadsToPlanWith(history, latest, snapshot) }
  }
  const leading = believe(histories.steadiness, "load", shards.load)
  if (shards.followerLoad === undefined) {
    histories.followers = undefined
    return { shards: { ...shards, load: leading.load }, doubt: leading.doubt }
  }
  const following = believe((histories.followers ??= beginHistory(read)), "followerLoad", shards.followerLoad)
  return {
    shards: { ...shards, load: leading.load, followerLoad: following.load },
    doubt: leading.doubt.map((doubt, index) => {
      const led = leading.carried[index]!
      const followed = following.carried[index]!
      return followed === 0 ? doubt : (doubt * led + following.doubt[index]! * followed) / (led + followed)
    })
  }
}

/** The shards whose loads are catching up, as a field of a plan. */
export const catchingUpIn = ({ followers, steadiness }: LoadHistories): Pick<Plan, "catchingUp"> => {
  const indexes = [...steadiness.restarts.keys(), ...(followers?.restarts.keys() ?? [])]
  const shards = new Set(indexes.map((index) => Math.floor(index / steadiness.observed.length)))
  return shards.size === 0 ? {} : { catchingUp: [...shards] }
}

/**
 * The averages, but the latest reading of amounts and of shards without an average. A load that cannot be read now is
 * not planned with.
 */
const loadsToPlanWith = (
  { average, readings }: Steadiness,
  latest: Float64Array,
  { amounts = [], dimensions }: ClusterSnapshot
): Float64Array => {
  if (amounts.length === 0 && latest.every(isReadable) && !readings.includes(0)) return average
  const isAmount = dimensions.map((dimension) => amounts.includes(dimension))
  return latest.map((load, index) => {
    const hasAverage = !isAmount[index % dimensions.length]! && readings[Math.floor(index / dimensions.length)]! > 0
    return hasAverage && isReadable(load) ? average[index]! : load
  })
}
