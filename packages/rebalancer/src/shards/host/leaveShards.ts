/**
 * How a process stops running shards: gently while others can take them, and at once when nobody can. Every wait here
 * has a limit.
 */
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { Duration, Effect, Option } from "effect"

import type { ShardHost } from "./hostShards.ts"
import type { StopGroup } from "./runningHandlers.ts"
import { callsFirstShare, type ShardWork } from "./shardWork.ts"

/**
 * A stop in multiples of `handOver`. The coordinator has `drain` to move the shards one by one; then all that are left
 * stop together. `end` is below 2, so that connections and files can still be closed within twice `handOver`.
 */
const stopShare = { drain: 0.4, end: 1.9 }

/**
 * How long a cluster may be without a leader before a process that stops gives up on it: one that resigns is followed
 * within moments.
 */
const coordinatorTimeout = Duration.seconds(2)

/** Leases are renewed between two steps, so the shards that stop last keep theirs. */
const stopsPerStep = 500

/** The longest time between the order to stop a shard and the moment when it may run elsewhere. */
export const handOverTime = (handOver: Duration.Duration): Duration.Duration =>
  Duration.times(handOver, callsFirstShare + 1)

/** The longest time that a stop waits for shards and calls. */
export const stopTime = (handOver: Duration.Duration): Duration.Duration => Duration.times(handOver, stopShare.end)

/**
 * Has every shard moved elsewhere, and returns when the last one is handed over. When no other process can take them,
 * or the coordinator moves none for too long, they are stopped instead. `warmUp` is how long the next owner of a shard
 * may load before it moves.
 */
export const drainShards = Effect.fnUntraced(function* (
  host: ShardHost,
  work: ShardWork,
  { handOver, warmUp }: { readonly handOver: Duration.Duration; readonly warmUp: Duration.Duration }
) {
  const moveTime = Duration.sum(warmUp, handOverTime(handOver))
  const stalled = untilStalled(host, Duration.sum(moveTime, Duration.times(coordinatorTimeout, 3)))
  yield* Effect.raceFirst(moveShards(host), stalled)
  if (!isHandedOver(host)) yield* stopShards(host, work)
})

/**
 * Hands over or stops all shards, then waits for `endCalls` and `closeCopies`, all in less than twice `handOver`. A
 * process that coordinates stays until `mayStop` returns.
 */
export const leaveShards = (
  host: ShardHost,
  {
    closeCopies,
    endCalls,
    group,
    handOver,
    mayStop,
    work
  }: {
    readonly work: ShardWork
    readonly group: StopGroup | undefined
    readonly handOver: Duration.Duration
    readonly mayStop: Effect.Effect<void>
    readonly endCalls: Effect.Effect<void>
    readonly closeCopies: Effect.Effect<void>
  }
): Effect.Effect<void> =>
  Effect.raceFirst(moveShards(host), untilNobodyLeads(host)).pipe(
    Effect.timeoutOption(Duration.times(handOver, stopShare.drain)),
    Effect.andThen(stopShards(host, work, group)),
    Effect.andThen(mayStop),
    Effect.andThen(Effect.raceFirst(endCalls, Effect.andThen(untilAlone(host), Effect.sleep(coordinatorTimeout)))),
    Effect.andThen(closeCopies),
    closingTimeout(stopTime(handOver))
  )

/** Returns when the coordinator has moved all shards away, or when nobody is there to take them. */
const moveShards = (host: ShardHost): Effect.Effect<void> =>
  Effect.andThen(
    host.apply({ _tag: "Drain", draining: true }),
    host.until(() => isHandedOver(host) || !host.state.hasOthers)
  )

/**
 * Stops all shards at once, and returns when they may run elsewhere; work that does not end is not waited for. If no
 * next owner can come, the running calls end first, because they may need any of the shards.
 */
const stopShards = (host: ShardHost, work: ShardWork, group?: StopGroup): Effect.Effect<void> =>
  Effect.suspend(() =>
    host.state.hasOthers && host.state.coordinator !== undefined ? Effect.void : work.windDown(group)
  ).pipe(
    Effect.andThen(
      Effect.repeat(host.apply({ _tag: "Leave", atMost: stopsPerStep }), {
        while: (effects) => effects.length >= stopsPerStep
      })
    ),
    Effect.andThen(work.handlers.isClosed.open),
    Effect.andThen(host.until(() => ownedCount(host) === 0)),
    // If the coordinator does not hear of it, the next owners wait until the leases expire.
    Effect.andThen(
      Effect.timeoutOption(
        host.until(() => isHandedOver(host)),
        coordinatorTimeout
      )
    ),
    Effect.asVoid
  )

/** How many shards may not run elsewhere yet. */
export const ownedCount = ({ state }: ShardHost): number => state.shards.size - (state.overdue ?? 0)

/** Whether every shard that was here may run elsewhere, and the coordinator knows. */
const isHandedOver = (host: ShardHost): boolean => host.state.letGo.size === 0 && ownedCount(host) === 0

const untilAlone = (host: ShardHost): Effect.Effect<void> => host.until(() => !host.state.hasOthers)

/** Returns when no shard has left for this long. */
const untilStalled = Effect.fnUntraced(function* (host: ShardHost, duration: Duration.Duration) {
  for (;;) {
    const before = ownedCount(host)
    const progress = yield* Effect.timeoutOption(
      host.until(() => ownedCount(host) < before),
      duration
    )
    if (Option.isNone(progress)) return
  }
})

const untilNobodyLeads = Effect.fnUntraced(function* (host: ShardHost) {
  for (;;) {
    yield* host.until(() => host.state.coordinator === undefined)
    const next = yield* Effect.timeoutOption(
      host.until(() => host.state.coordinator !== undefined),
      coordinatorTimeout
    )
    if (Option.isNone(next)) return
  }
})
