/**
 * Runs this process's part of the shards of one name, as the coordinator leases them.
 *
 * It decides nothing itself: the core does. This file gives it the time, starts and stops the work, and carries its renewals.
 */
import { leaseTimeReader } from "@coterie/election"
import { type CoreDriver, driveCore } from "@coterie/election/driveCore"
import type { NodeId } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/logSeldom"
import { Effect, SubscriptionRef } from "effect"

import { leaseLeftMillis } from "../coordinator/core/leaseShards.ts"
import type { Answer, RefusalReason, Renewal } from "../core/messages.ts"
import { countDropped } from "../shardMessages.ts"
import { hostDeadlineMillis, startHost, stepHost } from "./core/host.ts"
import type { HostEffect, HostEvent, HostOptions, HostState } from "./core/hostState.ts"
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
  readonly owned: SubscriptionRef.SubscriptionRef<ReadonlyArray<number>>
}

/** Takes part until the scope closes; hand the shards over before that. */
export const hostShards = Effect.fnUntraced(function* (
  options: HostOptions,
  { onAnswer, renew, work }: HostDependencies
) {
  const scope = yield* Effect.scope
  const context = yield* Effect.context()
  const readMillis = yield* leaseTimeReader
  const nowMillis = Effect.sync(readMillis)
  const state = startHost(options, yield* nowMillis)
  const owned = yield* SubscriptionRef.make<ReadonlyArray<number>>([])
  const publishOwned = Effect.suspend(() => SubscriptionRef.set(owned, ownedShards(state)))

  const perform = (effect: HostEffect): Effect.Effect<unknown> => {
    switch (effect._tag) {
      case "Renew":
        return renew(effect.to, effect.renewal).pipe(
          Effect.flatMap((answer) =>
            answer === undefined
              ? Effect.void
              : Effect.andThen(
                  driver.apply({ _tag: "Answered", answer }),
                  () => onAnswer?.(state) ?? Effect.void
                )
          ),
          Effect.forkIn(scope)
        )
      case "Start": {
        const { shard, token } = effect
        const leftMillis = () => leaseLeftMillis(state, { shard, token, nowMillis: readMillis() })
        const onChange = (now: "running" | "failing") =>
          driver.apply({ _tag: "WorkChanged", shard, token, work: now })
        return Effect.andThen(work.start({ shard, token, leftMillis, onChange }), publishOwned)
      }
      case "Stop": {
        const { reason, shard, token } = effect
        return (
          reason === "leaseRanOut"
            ? Effect.andThen(work.cut(shard), logExpiry(options.space.name))
            : work.handOver(shard, driver.apply({ _tag: "WorkInterrupted", shard, token }))
        ).pipe(
          Effect.andThen(driver.apply({ _tag: "WorkEnded", shard, token })),
          Effect.andThen(publishOwned),
          Effect.forkIn(scope),
          Effect.andThen(publishOwned)
        )
      }
      case "Refused":
        return logRefusal(options.space.name, effect.reason)
      case "Dropped":
        return countDropped(effect.reason)
    }
  }

  const driver = yield* driveCore<HostEvent, HostEffect>({
    nowMillis,
    step: (event, now) => stepHost(state, event, now),
    deadlineMillis: () => hostDeadlineMillis(state),
    tick: { _tag: "Tick" },
    // A promise of the user's starts a fiber without this context, and so without the logger.
    perform: (effect) => Effect.provideContext(perform(effect), context)
  })
  return { ...driver, state, owned } satisfies ShardHost
})

const logExpiry = (name: string): Effect.Effect<void> =>
  Effect.logWarning(
    "this process is stopping its shards, because no coordinator has renewed their leases. Look for a store that is down, or a process that died, stalled or is cut off",
    { name }
  ).pipe(logSeldom(`leases of shards expired: ${name}`))

const logRefusal = (name: string, { expected, shards }: RefusalReason): Effect.Effect<void> =>
  Effect.logError(
    `this process gets no shards of ${name}: it was started with ${shards} of them, the others with ${expected}. Give all processes the same number`
  )

const ownedShards = ({ shards }: HostState): ReadonlyArray<number> =>
  [...shards]
    .filter(([, { phase }]) => phase !== "ending")
    .map(([shard]) => shard)
    .toSorted((one, other) => one - other)
