/** A handle through which a program asks who leads. */
import { performance } from "node:perf_hooks"

import { type Duration, Effect, Exit, Stream } from "effect"

import { Election } from "../Election.ts"
import { LeaderLease } from "./LeaderLease.ts"

/** Who leads, as one process knows it. */
export interface LeaderState {
  readonly isLeader: boolean
  /** The fencing token while this process leads. */
  readonly token: number | undefined
  /** The leader's `self`; undefined while none is known. */
  readonly leader: string | undefined
}

/** `joinElection` returns this handle, which tells whether this process leads. */
export interface LeaderHandle {
  /** Whether this process leads at this moment. */
  readonly isLeader: () => boolean
  /** The fencing token, or `undefined` unless this process leads at this moment. */
  readonly token: () => number | undefined
  /** The leader's `self`, or `undefined` while no leader is known. */
  readonly leader: () => string | undefined
  /**
   * Calls the listener with `{ isLeader, token, leader }`, now and after every change. Returns a function that removes
   * it. A handover waits up to `handOver` for the listener's promise. What the listener throws is logged.
   */
  readonly onChange: (listener: (state: LeaderState) => unknown) => () => void
  /**
   * Leaves the election, and resolves once leadership is handed over. It first waits until a second has passed since
   * `isLeader()` last returned true.
   */
  readonly stop: () => Promise<void>
}

/**
 * The lease is kept this long after `isLeader()` last returned true. Otherwise a successor whose timer or clock is
 * slightly late would run the same job again.
 */
const quietMillis = 1000

type LogError = (message: string, cause: unknown) => void

/** A handle, the effect that keeps it true, and what tells it of other leaders. */
export const makeHandle = (stop: LeaderHandle["stop"], logError: LogError) => {
  let own: { readonly token: number; readonly holds: () => boolean } | undefined
  let self: string | undefined
  let other: string | undefined
  let answeredAtMillis = -Infinity

  const read = (): LeaderState => {
    const token = own?.holds() === true ? own.token : undefined
    return { isLeader: token !== undefined, token, leader: token === undefined ? other : self }
  }
  const ask = (): LeaderState => {
    const state = read()
    if (state.isLeader) answeredAtMillis = performance.now()
    return state
  }
  const { onChange, publish, settle } = makeListeners(read, logError)

  const handle: LeaderHandle = {
    isLeader: () => ask().isLeader,
    token: () => ask().token,
    leader: () => read().leader,
    onChange,
    stop
  }
  const letGo = Effect.fnUntraced(function* (handOver: Duration.Duration) {
    own = undefined
    publish()
    const quiet = Effect.sleep(Math.max(0, answeredAtMillis + quietMillis - performance.now()))
    yield* Effect.all([settle(handOver), Effect.timeoutOption(quiet, handOver)], { concurrency: 2 })
  })
  const hold = ({ handOver }: { readonly handOver: Duration.Duration }) => {
    const leading = Effect.gen(function* () {
      const { check, term, token = term } = yield* LeaderLease
      const runSyncExit = Effect.runSyncExitWith(yield* Effect.context())
      yield* Effect.addFinalizer(() => letGo(handOver))
      own = { token, holds: () => Exit.isSuccess(runSyncExit(check)) }
      publish()
      return yield* Effect.never
    })
    return Election.use((election) => Effect.forever(Effect.ignore(election.whileLeader(leading))))
  }
  const see = (leader: string | undefined) =>
    Effect.sync(() => {
      other = leader === self ? undefined : leader
      publish()
    })
  const follow = (election: Election["Service"]): Effect.Effect<void> => {
    self = election.self
    return Effect.ensuring(
      Stream.runForEach(election.changes, ({ leader }) => see(leader)),
      see(undefined)
    )
  }
  return { follow, handle, hold }
}

const makeListeners = (read: () => LeaderState, logError: LogError) => {
  const listeners = new Set<(state: LeaderState) => unknown>()
  const running = new Set<Promise<unknown>>()
  let told = read()
  const tell = (listener: (state: LeaderState) => unknown): void => {
    const call: Promise<unknown> = (async () => listener(told))()
      .catch((cause: unknown) => logError("a listener of onChange failed", cause))
      .finally(() => running.delete(call))
    running.add(call)
  }
  const publish = (): void => {
    const state = read()
    if (state.token === told.token && state.leader === told.leader) return
    told = state
    for (const listener of Array.from(listeners)) tell(listener)
  }
  const onChange: LeaderHandle["onChange"] = (listener) => {
    publish()
    listeners.add(listener)
    tell(listener)
    return () => void listeners.delete(listener)
  }
  /** Each promise is awaited in only one handover, because it may stay pending for as long as the program runs. */
  const settle = (handOver: Duration.Duration) =>
    Effect.suspend(() => {
      const calls = [...running]
      running.clear()
      return Effect.timeoutOrElse(
        Effect.promise(() => Promise.all(calls)),
        {
          duration: handOver,
          orElse: () =>
            Effect.logWarning("a listener of onChange has not ended within handOver, and is no longer waited for")
        }
      )
    })
  return { onChange, publish, settle }
}
