/** Measures the databases of the local replicas that may be defragmented, and remembers how each attempt has ended. */
import type { StorageReading } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Effect, Result } from "effect"

import type { ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import { keyOf, type Named } from "../model/core/Named.ts"
import type { StorageOrder, StorageReport } from "../model/storageCalls.ts"
import { baselineOf, storageState } from "./core/fragmentation.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

/** A database changes slowly, unless its group is out of space. */
const pollsPerReading = 6

/** Each attempt sends the replica's clients away, which matters less while the group refuses their writes. */
const retryMillisOf = ({ now }: Known): number => (now?.hasAlarm === true ? 30_000 : 300_000)

interface Known {
  now?: StorageReading | undefined
  /** The reading after its last defragmentation. */
  last?: StorageReading | undefined
  failure?: { readonly problem: string; readonly atMillis: number } | undefined
  lacksDisk?: boolean
}

export type WatchedStorage = Effect.Success<ReturnType<typeof watchStorage>>

/** Runs until the scope closes. */
export const watchStorage = Effect.fnUntraced(function* (node: LocalNode, local: LocalReplicas) {
  const known = new Map<string, Known>()
  let running: Named | undefined
  const watched = () => local.last().filter(({ defragment, isRunning }) => defragment === true && isRunning)
  const read = Effect.fnUntraced(function* (replica: Named) {
    const own = known.get(keyOf(replica)) ?? {}
    known.set(keyOf(replica), Object.assign(own, yield* measure(node, replica, own)))
    if ((yield* monotonicMillis) > (own.failure?.atMillis ?? 0) + retryMillisOf(own)) own.failure = undefined
    return own
  })
  const isOrWasFull = (replica: Named) =>
    local.hasAlarm(replica.group) || known.get(keyOf(replica))?.now?.hasAlarm === true
  let polls = 0
  const poll = Effect.gen(function* () {
    polls += 1
    const keys = new Set(local.last().map(keyOf))
    for (const key of known.keys()) if (!keys.has(key)) known.delete(key)
    const due = polls % pollsPerReading === 0 ? watched() : watched().filter(isOrWasFull)
    yield* Effect.forEach(due, read, { concurrency: 4, discard: true })
  })
  if (node.host.canFound) yield* local.afterEachPoll(poll)
  return {
    reported: () => {
      const storage = watched().flatMap(({ group, name }): ReadonlyArray<StorageReport> => {
        const isRunning = running?.group === group && running.name === name
        const found = isRunning ? ({ state: "running" } as const) : stateOf(known.get(keyOf({ group, name })))
        return found === undefined ? [] : [{ group, name, ...found }]
      })
      return storage.length === 0 ? undefined : { storage }
    },
    /** Reads the replica now. */
    stateOf: (replica: Named) => Effect.map(read(replica), (own) => stateOf(own)?.state),
    /** Runs the work, unless another replica's is running. The work returns false if it had to wait. */
    attempt: Effect.fnUntraced(function* (order: StorageOrder, work: Effect.Effect<boolean, ReplicaFailure>) {
      if (running !== undefined) return false
      running = order
      const before = known.get(keyOf(order))?.now
      const result = yield* Effect.ensuring(
        Effect.result(work),
        Effect.sync(() => (running = undefined))
      )
      const own = yield* read(order)
      if (Result.isFailure(result)) own.failure = { problem: result.failure.message, atMillis: yield* monotonicMillis }
      else if (result.success && order.action === "defragment")
        own.last = before && own.now && baselineOf(before, own.now)
      return yield* Effect.fromResult(result)
    })
  }
})

/** The copy must not take the disk to the point at which the node sheds replicas. */
const measure = Effect.fnUntraced(
  function* ({ engine, host }: LocalNode, { group }: Named, { last }: Known) {
    const now = yield* (yield* engine.members)?.storage?.read(group) ?? Effect.undefined
    if (now === undefined || storageState(now, last) !== "fragmented") return { now, lacksDisk: false }
    const disk = yield* host.disk
    return { now, lacksDisk: disk !== undefined && disk.freeBytes - now.usedBytes < 0.05 * disk.totalBytes }
  },
  Effect.orElseSucceed(() => ({ now: undefined }))
)

const stateOf = ({ failure, lacksDisk, last, now }: Known = {}): Omit<StorageReport, keyof Named> | undefined => {
  const state = now && storageState(now, last)
  if (state === undefined) return undefined
  const problem = lacksDisk === true ? "its disk has no room for a second copy" : failure?.problem
  return problem === undefined ? { state } : { state: "failing", problem }
}
