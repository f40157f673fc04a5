/**
 * Runs this process's part of the shards of one name, as the coordinator leases them.
 *
 * It decides nothing itself: the core does. This file gives it the time, starts and stops the work, and carries its
 * renewals.
 */
import { leaseTimeReader } from "@coterie/election"
import { type CoreDriver, driveCore } from "@coterie/election/internal/driveCore"
import type { NodeId } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect, Latch, type Scope, Stream } from "effect"

import type { Answer, RefusalReason, Renewal } from "../core/messages.ts"
import { countDropped } from "../model/shardMessages.ts"
import { hostDeadlineMillis, startHost, stepHost } from "./core/host.ts"
import type { HostEffect, HostEvent, HostOptions, HostState } from "./core/hostState.ts"
import { leaseLeftMillis } from "./core/leaseShards.ts"
import type { ShardWork } from "./shardWork.ts"

export interface HostDependencies {
  readonly work: ShardWork
  /** Runs after each answer of a coordinator. */
  readonly onAnswer?: ((state: HostState) => Effect.Effect<unknown>) | undefined
  /** Brings a renewal to the coordinator; undefined when there is no answer. */
  readonly renew: (to: NodeId, renewal: Renewal) => Effect.Effect<Answer | undefined>
}

export interface ShardHost extends CoreDriver<HostEvent, HostEffect> {
  /** To be read only. */
  readonly state: HostState
  /** The shards that this process owns, in order. */
  readonly owned: () => ReadonlyArray<number>
  /** `owned` now and after each change. Changes that follow each other closely come as one. */
  readonly ownedChanges: Stream.Stream<ReadonlyArray<number>>
}

/** After so many starts and stops, timers and sockets get their turn. */
const effectsPerTurn = 50

/** Takes part until the scope closes; hand the shards over before that. */
export const hostShards = Effect.fnUntraced(function* (options: HostOptions, dependencies: HostDependencies) {
  const context = yield* Effect.context()
  const readMillis = yield* leaseTimeReader
  const state = startHost(options, readMillis())
  /**
   * News of the work waits here for the next step. As steps of their own, thousands would queue up before the
   * coordinator's answer.
   */
  const news: Array<HostEvent> = []
  const hasNews = Latch.makeUnsafe()
  const host: Performer = {
    ...dependencies,
    state,
    readMillis,
    scope: yield* Effect.scope,
    apply: (event) => driver.apply(event),
    tell: (event) => {
      news.push(event)
      hasNews.openUnsafe()
    }
  }
  /** Rises whenever a shard may have come or gone. */
  let version = 0
  let performed = 0

  const driver = yield* driveCore<HostEvent, HostEffect>({
    nowMillis: Effect.sync(readMillis),
    step: (event, now) => {
      const events = [...news.splice(0), event]
      const effects = events.flatMap((one) => stepHost(state, one, now))
      if (events.some(changesOwned) || effects.some(changesOwned)) version++
      return effects
    },
    deadlineMillis: () => hostDeadlineMillis(state),
    tick: { _tag: "Tick" },
    perform: (effect) => {
      // A call of the user's may apply an event from a fiber without this context, and so without the logger.
      const performing = Effect.setContext(perform(host, effect), context)
      return ++performed % effectsPerTurn === 0 ? Effect.andThen(performing, Effect.yieldNow) : performing
    }
  })
  yield* hasNews.await.pipe(
    Effect.andThen(Effect.yieldNow),
    Effect.andThen(hasNews.close),
    Effect.andThen(driver.apply({ _tag: "Tick" })),
    Effect.forever,
    keepRunning("shards"),
    Effect.forkScoped
  )

  const owned = () => ownedShards(state)
  const ownedChanges = Stream.unfold(-1, (seen) =>
    (seen < 0 ? Effect.void : pauseFor(state.shards.size)).pipe(
      Effect.andThen(driver.until(() => version !== seen)),
      Effect.map(() => [owned(), version] as const)
    )
  ).pipe(Stream.buffer({ capacity: "unbounded" }))
  return { ...driver, state, owned, ownedChanges } satisfies ShardHost
})

/** What performs the core's effects. */
interface Performer extends HostDependencies {
  readonly state: HostState
  readonly readMillis: () => number
  readonly scope: Scope.Scope
  readonly apply: (event: HostEvent) => Effect.Effect<unknown>
  /** Queues the event for the next step. */
  readonly tell: (event: HostEvent) => void
}

const perform = (host: Performer, effect: HostEffect): Effect.Effect<unknown> => {
  const { apply, onAnswer, readMillis, renew, scope, state, tell, work } = host
  const { name } = state.options.space
  switch (effect._tag) {
    case "Renew":
      return renew(effect.to, effect.renewal).pipe(
        Effect.flatMap((answer) =>
          answer === undefined
            ? Effect.void
            : Effect.andThen(apply({ _tag: "Answered", answer }), () => onAnswer?.(state) ?? Effect.void)
        ),
        Effect.forkIn(scope)
      )
    case "Start": {
      const { shard, token } = effect
      return work.start({
        shard,
        token,
        leftMillis: () => leaseLeftMillis(state, { shard, token, nowMillis: readMillis() }),
        onChange: (now) => tell({ _tag: "WorkChanged", shard, token, work: now })
      })
    }
    case "Stop": {
      const { reason, shard, token } = effect
      const interrupting = Effect.sync(() => tell({ _tag: "WorkInterrupted", shard, token }))
      return (
        reason === "leaseRanOut" ? Effect.andThen(work.cut(shard), logExpiry(name)) : work.handOver(shard, interrupting)
      ).pipe(
        Effect.map(() => tell({ _tag: "WorkEnded", shard, token })),
        Effect.forkIn(scope)
      )
    }
    case "Refused":
      return logRefusal(name, effect.reason)
    case "Dropped":
      return countDropped(effect.reason)
  }
}

const changesOwned = ({ _tag }: HostEvent | HostEffect): boolean =>
  _tag === "Start" || _tag === "Stop" || _tag === "WorkEnded"

/** A list takes time in proportion to its length, and so does the pause after it: 1 ms for 1,000 shards. */
const pauseFor = (shards: number): Effect.Effect<void> => (shards < 1000 ? Effect.void : Effect.sleep(shards / 1000))

const logExpiry = (name: string): Effect.Effect<void> =>
  Effect.logWarning(
    "this process is stopping its shards, because no coordinator has renewed their leases. Look for a store that is down, or a process that died, stalled or is cut off",
    { name }
  ).pipe(logSeldom(`leases of shards expired: ${name}`))

const logRefusal = (name: string, { expected, shards }: RefusalReason): Effect.Effect<void> =>
  Effect.logError(
    `this process gets no shards of ${name}: it was started with ${shards} of them, the others with ${expected}. Give all processes the same number`
  )

const ownedShards = ({ shards }: HostState): ReadonlyArray<number> => {
  const owned: Array<number> = []
  for (const [shard, { phase }] of shards) if (phase !== "ending") owned.push(shard)
  return [...Int32Array.from(owned).toSorted()]
}
