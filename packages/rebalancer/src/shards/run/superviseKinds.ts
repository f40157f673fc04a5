/** Gives the kinds of a `ShardCluster` what `runShards` gives its one kind. */
import { Election, LeaseStore } from "@coterie/election"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, FiberHandle, Option } from "effect"

import type { JoinedKind, KindSupervisor } from "../node/KindSupervisor.ts"
import { nodeShards } from "../node/nodeShards.ts"
import { timingOf } from "../node/timingOf.ts"
import { type ClusterPlace, intervalOf, leaseOf } from "./bootstrap.ts"
import { agreeOnCount, keepCount } from "./kindCount.ts"
import { checkPeersCount, storePeersCount } from "./peersCount.ts"
import { followReadiness, serveProbes } from "./serveProbes.ts"
import type { ShardCount } from "./shardCount.ts"
import { standAside } from "./standAside.ts"

/** `ShardCluster` is a layer, so a wrong option is a defect. The code that it shares with `runShards` names that. */
export const refuseOption = ({ detail, option }: OptionInvalid): Effect.Effect<never> =>
  Effect.die(new OptionInvalid({ of: "ShardCluster", option, detail }))

/** Serves the probes until the scope closes. Fails with `OptionInvalid` when their port cannot be opened. */
export const superviseKinds = Effect.fnUntraced(function* (options: ClusterPlace) {
  const store = options.store === undefined ? undefined : Option.getOrUndefined(yield* Effect.serviceOption(LeaseStore))
  const aside = yield* makeAside
  const kinds = new Set<{ isReady: () => boolean; isLeaving: boolean }>()
  const interval = intervalOf(options)
  let hasHadKinds = false
  // No layer knows whether kinds are still to come, so a process without one is unready.
  yield* serveProbes(options, () => kinds.size > 0 && [...kinds].every(({ isReady }) => isReady()))

  /** A program may close one kind's layer and go on. */
  const resumeIfStaying = Effect.suspend(() =>
    kinds.size > 0 && [...kinds].every(({ isLeaving }) => !isLeaving) ? aside.end : Effect.void
  )

  const admit = Effect.fnUntraced(function* (count: ShardCount) {
    const kind = { isReady: (): boolean => false, isLeaving: false }
    hasHadKinds = true
    yield* Effect.acquireRelease(
      Effect.sync(() => kinds.add(kind)),
      () =>
        Effect.andThen(
          Effect.sync(() => kinds.delete(kind)),
          resumeIfStaying
        )
    )
    yield* resumeIfStaying
    if (store !== undefined) yield* agreeOnCount(store, options.name, count).pipe(Effect.catch(refuseOption))
    const { stateFile } = options
    if (stateFile !== undefined)
      yield* checkPeersCount(stateFile, count).pipe(Effect.catchTag("OptionInvalid", refuseOption), Effect.orDie)
    return {
      joined: Effect.fnUntraced(function* (joined: JoinedKind) {
        kind.isReady = yield* followReadiness(joined)
        const inFile = stateFile === undefined ? Effect.void : storePeersCount(stateFile, count)
        const keep = store === undefined ? inFile : keepCount(store, options.name, count, leaseOf(options))
        yield* joined.accepted.pipe(Effect.andThen(keep), keepRunning("shards"), Effect.forkScoped)
      }),
      beforeLeaving: Effect.andThen(
        Effect.sync(() => (kind.isLeaving = true)),
        aside.begin
      )
    }
  })

  // A coordinator first finishes the moves that it has begun. A kind that leaves has waited for that already.
  const { mayStop } = yield* nodeShards(yield* timingOf({ interval }))
  yield* Effect.addFinalizer(() => (hasHadKinds ? Effect.void : closingTimeout(leaseOf(options))(mayStop)))
  return { interval, admit } satisfies KindSupervisor["Service"]
})

/** Stands aside in the cluster's scope, which outlives the kinds. */
const makeAside = Effect.gen(function* () {
  const election = yield* Election
  const fiber = yield* FiberHandle.make()
  const stayAside = Effect.provideService(Effect.andThen(standAside, Effect.never), Election, election)
  return {
    begin: Effect.asVoid(FiberHandle.run(fiber, stayAside, { onlyIfMissing: true })),
    end: Effect.andThen(FiberHandle.clear(fiber), election.standAside?.(false) ?? Effect.void)
  }
})
