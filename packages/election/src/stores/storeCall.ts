/**
 * What the calls of lease stores have in common: a deadline, an error that says where it happened, and a first step
 * done once.
 */
import { Duration, Effect, Ref } from "effect"

import { TimedOut, Unavailable } from "../ConsensusGroups.ts"
import { LeaseStoreError } from "./LeaseStore.ts"
import { withTlsRemedy } from "./tlsParameters.ts"

type Reason = LeaseStoreError["reason"]

/**
 * For a store that takes one call in each request: a hundred jobs that wait for their leases, 30 ms away, keep so many
 * connections busy.
 */
export const connectionsMax = 32

/** Makes the calls of a store: each ends within `timeout`, and fails with a `LeaseStoreError`. */
export const makeStoreCall =
  (store: string, timeout: Duration.Duration) =>
  (operation: LeaseStoreError["operation"]) =>
  <A>(call: Effect.Effect<A, Reason>): Effect.Effect<A, LeaseStoreError> =>
    Effect.mapError(
      Duration.isFinite(timeout) ? within(call, timeout) : call,
      (reason) => new LeaseStoreError({ store, operation, reason: withRemedy(store, reason) })
    )

const within = <A>(call: Effect.Effect<A, Reason>, duration: Duration.Duration): Effect.Effect<A, Reason> =>
  Effect.timeoutOrElse(call, {
    duration,
    orElse: () => Effect.fail(new TimedOut({ afterMillis: Duration.toMillis(duration) }))
  })

/** These stores have the same parameters for TLS. */
const withRemedy = (store: string, reason: Reason): Reason =>
  reason._tag === "Unavailable" && ["etcd", "redis", "rqlite"].includes(store)
    ? new Unavailable({ detail: withTlsRemedy(reason.detail) })
    : reason

/** The effect until it has succeeded, and nothing from then on. */
export const onceDone = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<Effect.Effect<void, E>> =>
  Effect.map(Ref.make(false), (done) =>
    Effect.flatMap(Ref.get(done), (isDone) => (isDone ? Effect.void : Effect.andThen(effect, Ref.set(done, true))))
  )
