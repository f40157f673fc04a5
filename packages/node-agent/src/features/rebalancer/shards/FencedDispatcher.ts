/**
 * A dispatcher that is built anew for each term of this agent, because it needs `LeaderLease`.
 *
 * A feature's layer is built once, when the agent starts and does not lead yet. A fenced dispatcher needs the token of
 * the current term, and must show it to its database before the first move: otherwise the deposed n1 could still finish
 * a move while its successor n2 plans. So the feature hands over the dispatcher's layer, and the balance builds it at
 * the start of each term.
 */
import type { LeaderLease } from "@coterie/election"
import { DispatchFailed, MigrationDispatcher } from "@coterie/rebalancer"
import { Cause, Context, Effect, Layer, Option } from "effect"

type Dispatcher = MigrationDispatcher["Service"]

/** The layer of a dispatcher, with everything provided except the lease. */
export class FencedDispatcher extends Context.Service<
  FencedDispatcher,
  Layer.Layer<MigrationDispatcher, unknown, LeaderLease>
>()("@coterie/node-agent/features/rebalancer/FencedDispatcher") {}

/** Keeps a dispatcher's layer, with the services that the feature has now. */
export const keepForTerms = <E, R>(
  dispatcher: Layer.Layer<MigrationDispatcher, E, R>
): Layer.Layer<FencedDispatcher, never, Exclude<R, LeaderLease>> =>
  Layer.effect(
    FencedDispatcher,
    Effect.map(Effect.context<Exclude<R, LeaderLease>>(), (services) => {
      const provided = Layer.provide(Layer.fresh(dispatcher), Layer.succeedContext(services))
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The type checker cannot see that only the lease is left of R.
      return provided as Layer.Layer<MigrationDispatcher, E, LeaderLease>
    })
  )

/** The dispatcher that earlier features provide, fenced or not. */
export const givenDispatcher: Effect.Effect<FencedDispatcher["Service"] | undefined> = Effect.gen(function* () {
  const fenced = yield* Effect.serviceOption(FencedDispatcher)
  if (Option.isSome(fenced)) return fenced.value
  const plain = yield* Effect.serviceOption(MigrationDispatcher)
  return Option.isSome(plain) ? Layer.succeed(MigrationDispatcher, plain.value) : undefined
})

/** How long moves fail before a dispatcher that could not start is built again. */
const retryAfter = "10 seconds"

/**
 * Runs the work of one term with its dispatcher. If the layer fails, each move fails with its error, so that `status`
 * shows the cause.
 */
export const withDispatcher = <R>(
  layer: FencedDispatcher["Service"],
  work: (dispatcher: Dispatcher) => Effect.Effect<never, never, R>
): Effect.Effect<never, never, LeaderLease | R> =>
  Effect.scopedWith((scope) =>
    Effect.matchCauseEffect(Layer.buildWithScope(layer, scope), {
      onSuccess: (built) => work(Context.get(built, MigrationDispatcher)),
      onFailure: (cause) =>
        Effect.andThen(
          Effect.logError("the dispatcher could not start", cause),
          Effect.timeoutOption(
            work(refusing(`the dispatcher could not start: ${String(Cause.squash(cause))}`)),
            retryAfter
          )
        )
    })
  ).pipe(Effect.forever)

const refusing = (detail: string): Dispatcher => ({
  dispatch: (move) => Effect.fail(new DispatchFailed({ move, detail }))
})
