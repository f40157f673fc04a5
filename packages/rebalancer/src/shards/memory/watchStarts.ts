/**
 * Tells `testShards` and `layerLocal` when their shards are running. In a cluster, a broken process stays unready until
 * an operator acts. A test has no operator, so its wait ends with the user's error instead.
 */
import { Cause, Deferred, Effect } from "effect"

import type { ShardWork } from "../host/shardWork.ts"
import { hostWork, type ShardCode, type WorkOptions } from "../standbys/hostWork.ts"
import { overrideState } from "../standbys/overrideState.ts"

/** The pauses between three attempts take less than the 5 s that test runners allow by default. */
const attemptsMax = 3

/** How far one ownership has come. `started`: its `run` has returned, or has run for 3 s. */
interface Start {
  readonly host: string
  stage: "loading" | "called" | "started" | "failed"
  failures: number
  lastError: unknown
}

/** What to wait for: that `run` has been called, or has started; and on which host, if not on all. */
export interface Goal {
  readonly stage: "called" | "started"
  readonly host?: string
}

/** Follows the work of `count` shards, on any number of hosts. */
export const watchStarts = (count: number) => {
  const starts = new Map<number, Start>()
  let changed = Deferred.makeUnsafe<void>()
  const notify = (): void => {
    const waiting = changed
    changed = Deferred.makeUnsafe()
    Deferred.doneUnsafe(waiting, Effect.void)
  }

  /** `hostWork`, for a host whose work is followed until the scope closes. */
  const host = Effect.fnUntraced(function* <State, R, R2>(options: WorkOptions, code: ShardCode<State, R, R2>) {
    const { self } = options
    const update = (shard: number, change: (start: Start) => unknown): void => {
      const start = starts.get(shard)
      if (start?.host !== self) return
      change(start)
      notify()
    }
    const forget = (shard: number) => update(shard, () => starts.delete(shard))
    const noteFailure = (shard: number, cause: Cause.Cause<unknown>) =>
      update(shard, (start) => {
        if (start.stage !== "loading") start.stage = "failed"
        start.failures++
        start.lastError = Cause.squash(cause)
      })
    const noteCall = (shard: number) => update(shard, (start) => (start.stage = "called"))
    const hosted = yield* hostWork(options, observed(code, noteCall, noteFailure))
    yield* Effect.addFinalizer(() => Effect.sync(() => starts.forEach((_, shard) => forget(shard))))
    const work: ShardWork = {
      ...hosted.work,
      start: (grant) =>
        Effect.suspend(() => {
          const { shard } = grant
          starts.set(shard, { host: self, stage: "loading", failures: 0, lastError: undefined })
          return hosted.work.start({
            ...grant,
            onChange: (_, cause) =>
              cause === undefined ? update(shard, (start) => (start.stage = "started")) : noteFailure(shard, cause)
          })
        }),
      handOver: (shard, interrupting) =>
        Effect.suspend(() => {
          forget(shard)
          return hosted.work.handOver(shard, interrupting)
        })
    }
    return { ...hosted, work }
  })

  /** Returns at the goal. Dies with the user's last error if that is out of reach. */
  const until = Effect.fnUntraced(function* (goal: Goal) {
    for (;;) {
      // Work that fails at once has done so after this.
      yield* Effect.yieldNow
      const next = changed
      const own = [...starts.values()].filter(({ host }) => goal.host === undefined || host === goal.host)
      const awaited = awaitedOf(own, goal, count)
      if (awaited.length === 0) return
      const broken = awaited.find(({ failures }) => failures >= attemptsMax)
      if (broken !== undefined) return yield* Effect.die(broken.lastError)
      yield* Deferred.await(next)
    }
  })
  return { host, until }
}

export type StartWatch = ReturnType<typeof watchStarts>

/**
 * As in a cluster, a `run` that fails beside others that work holds nothing up: that shard is broken, and a test may
 * want to call it. Only when none works is the next attempt awaited.
 */
const awaitedOf = (starts: ReadonlyArray<Start>, goal: Goal, count: number): ReadonlyArray<Start> => {
  const works = ({ stage }: Start) => stage === "started" || stage === goal.stage
  if (starts.length >= Math.min(2, count) && !starts.some(works)) return starts
  return starts.filter((start) => start.stage === "loading" || (!works(start) && start.failures === 0))
}

/** A failed `open` is retried without the work failing, so it is reported here. */
const observed = <State, R, R2>(
  code: ShardCode<State, R, R2>,
  onCall: (shard: number) => void,
  onOpenFailed: (shard: number, cause: Cause.Cause<unknown>) => void
): ShardCode<State, R, R2> => {
  if (code.run === undefined) return code
  if (code.state === undefined) {
    const { run } = code
    return { run: (shard) => (onCall(shard), run(shard)) }
  }
  const { run, state } = code
  const open = (shard: number) =>
    Effect.tapCause(
      Effect.suspend(() => state.open(shard)),
      (cause) => Effect.sync(() => onOpenFailed(shard, cause))
    )
  return { state: overrideState(state, { open }), run: (shard, owned) => (onCall(shard), run(shard, owned)) }
}
