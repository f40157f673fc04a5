/**
 * What a new owner does before its work starts: it opens the state unless it has a copy, fences off earlier owners, and
 * then catches up.
 *
 * The order matters. A catch-up that began before the fence could miss a write that the previous owner commits in
 * between.
 */
import { Duration, Effect } from "effect"

import { RequestHandler } from "../host/requestHandler.ts"
import type { RunShard, ShardOwn } from "../host/shardWork.ts"
import { reportingStart } from "../host/workStart.ts"
import { ShardLease } from "../model/ShardLease.ts"
import type { OwnedState } from "../model/ShardState.ts"
import type { Copies } from "./keepCopies.ts"

/** The work of a shard that has state. */
export type RunWithState<State, R> = (shard: number, owned: OwnedState<State>) => Effect.Effect<unknown, unknown, R>

/** The work with these steps before it. It fails, and so starts again, when the state is thrown away. */
export const promoteThen = <State, R>(copies: Copies<State>, run: RunWithState<State, R>): RunShard<R | ShardOwn> =>
  Effect.fnUntraced(function* (shard) {
    const { token } = yield* ShardLease
    const requests = yield* RequestHandler
    requests.explainWait(() => {
      const lastError = copies.state.copies.get(shard)?.lastError
      return `its owner is still loading the shard${lastError === undefined ? "" : `; the last attempt failed with ${lastError}`}`
    })
    const { catchUp, lost, state } = yield* copies.use(shard)
    const work = Effect.gen(function* () {
      yield* fence(copies, shard, token)
      yield* catchUp
      requests.explainWait(undefined)
      yield* reportingStart(run(shard, { state, catchUp }))
      return yield* Effect.never
    })
    return yield* Effect.raceFirst(lost, work)
  })

const fence = <State>({ source, state }: Copies<State>, shard: number, token: number) => {
  const duration = Duration.millis(state.options.warmUpMillis)
  return Effect.timeoutOrElse(source.fence?.(shard, token) ?? Effect.void, {
    duration,
    orElse: () => Effect.die(new Error(`fence did not end within ${Duration.format(duration)}`))
  })
}
