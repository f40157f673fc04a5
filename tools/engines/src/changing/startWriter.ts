/**
 * A client that writes numbers to a cluster whose nodes come and go, and checks afterwards that every acknowledged one
 * is there.
 */
import { setTimeout as pause } from "node:timers/promises"

import { Effect, type Scope } from "effect"

import { clientOf, type EngineKind } from "../client/clientOf.ts"
import { clusterKeys } from "../client/redis.ts"
import { pollUntil } from "../pollUntil.ts"
import type { ChangingCluster } from "./ChangingCluster.ts"

/** What the writer saw. */
export interface WriteReport {
  readonly acknowledged: number
  readonly failed: number
  /** Acknowledged writes that the cluster doesn't have. */
  readonly lost: number
  readonly longestGapMillis: number
  /** The same for each shard by itself, where there are several. */
  readonly longestShardGapMillis: number
}

/** The cluster that is written to. Under Sentinel, its `nodes` are the Sentinels. */
export interface Written extends Pick<ChangingCluster, "nodes"> {
  readonly engine: EngineKind
}

/** Writes about 20 times a second, to one running node until a write fails. Yields what stops it and reports. */
export const startWriter = (
  cluster: Written
): Effect.Effect<{ readonly stop: Effect.Effect<WriteReport> }, never, Scope.Scope> =>
  Effect.gen(function* () {
    const patient = clientOf(cluster.engine, 3000)
    const hasty = clientOf(cluster.engine, 500)
    let turn = 0
    const url = () => {
      const running = [...cluster.nodes.values()].filter(({ pid }) => pid !== undefined)
      return running[turn % running.length]?.url ?? ""
    }
    const anywhere = (call: (url: string) => Promise<unknown>) =>
      pollUntil(
        () =>
          call(url()).then(
            () => undefined,
            (cause: unknown) => (turn++, String(cause))
          ),
        { timeoutMillis: 60_000 }
      )
    yield* Effect.promise(() => anywhere(async (at) => patient.prepare?.(at)))
    const run = { isOn: true, failed: 0, acknowledged: [] as Array<number> }
    const gaps = makeGaps(1)
    const shardGaps = makeGaps(cluster.engine === "valkey" ? clusterKeys.length : 1)
    const writing = (async () => {
      for (; run.isOn; await pause(40)) {
        const value = nextValue++
        if (
          await hasty.write(url(), String(value)).then(
            () => true,
            () => false
          )
        ) {
          run.acknowledged.push(value)
          for (const { note } of [gaps, shardGaps]) note(value)
        } else {
          run.failed++
          turn++
        }
      }
    })()
    const end = Effect.promise(() => ((run.isOn = false), writing))
    yield* Effect.addFinalizer(() => end)
    const report = Effect.promise(async () => {
      let found = new Set<number>()
      await anywhere(async (at) => (found = new Set((await patient.read(at)).map(Number))))
      const { acknowledged, failed } = run
      const lost = acknowledged.filter((value) => !found.has(value)).length
      return {
        acknowledged: acknowledged.length,
        failed,
        lost,
        longestGapMillis: gaps.longest(),
        longestShardGapMillis: shardGaps.longest()
      }
    })
    return { stop: Effect.andThen(end, report) }
  })

/** The longest time between two acknowledged writes to one of these shards, which take the values in turn. */
const makeGaps = (shards: number) => {
  const last = Array.from({ length: shards }, () => performance.now())
  let longest = 0
  return {
    note: (value: number) => {
      longest = Math.max(longest, performance.now() - (last[value % shards] ?? 0))
      last[value % shards] = performance.now()
    },
    longest: () => Math.round(longest)
  }
}

/** Shared by all writers of a process, so that a later one never finds an earlier one's number. */
let nextValue = 0
