/**
 * The one assembly below `ShardCluster` and `runShards`: the place where processes meet, the ports for probes and for
 * `coterie shards`, and the supervisor of the kinds.
 */
import { Election, LeaseStore } from "@coterie/election"
import { preferWorkers } from "@coterie/election/internal/preferWorkers"
import type { Membership, PeerCalls } from "@coterie/membership"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, FiberHandle, Layer, Option } from "effect"

import { type JoinedKind, KindSupervisor, type ShardCount } from "../node/KindSupervisor.ts"
import { nodeShards } from "../node/nodeShards.ts"
import { ShardDirectory } from "../node/ShardDirectory.ts"
import { timingOf } from "../node/timingOf.ts"
import { bootstrap, type BootstrapFailure, type ClusterPlace, intervalOf, leaseOf } from "./bootstrap.ts"
import { followReadiness, serveProbes } from "./serveProbes.ts"
import { standAside } from "./standAside.ts"
import { countInFile, countInNote, countInRecord, type StoredCount } from "./storedCount.ts"

/**
 * Joins the cluster until the scope closes. Fails when a port or a file cannot be opened. `onlyKind` makes it a cluster
 * for that one kind, whose number of shards is checked before this process meets the others.
 */
export const clusterLayer = (
  options: ClusterPlace,
  onlyKind?: ShardCount
): Layer.Layer<
  Election | Membership | PeerCalls | ShardDirectory | KindSupervisor,
  BootstrapFailure | OptionInvalid
> => {
  const { stateFile } = options
  const checked = onlyKind && stateFile !== undefined ? countInFile(stateFile, onlyKind).check : Effect.void
  return Layer.merge(Layer.effect(KindSupervisor, superviseKinds(options, onlyKind)), serveOps(options)).pipe(
    // Without it, no shard would get an owner while a process without kinds leads.
    Layer.provideMerge(ShardDirectory.layer({ interval: intervalOf(options) })),
    // `runShards` has no leader's tasks.
    Layer.provideMerge(onlyKind === undefined ? preferWorkers : Layer.empty),
    Layer.provideMerge(bootstrap(options, onlyKind)),
    Layer.provide(Layer.effectDiscard(checked))
  )
}

/** `ShardCluster` is a layer, so a wrong option is a defect. The code that it shares with `runShards` names that. */
export const refuseOption = ({ detail, option }: OptionInvalid): Effect.Effect<never> =>
  Effect.die(new OptionInvalid({ of: "ShardCluster", option, detail }))

/** The code of this port is loaded only where it is wanted. */
const serveOps = ({ name, ops }: ClusterPlace): Layer.Layer<never, never, ShardDirectory> =>
  ops === undefined
    ? Layer.empty
    : Layer.unwrap(Effect.promise(async () => (await import("./serveShards.ts")).serveShards(name, ops)))

const superviseKinds = Effect.fnUntraced(function* (options: ClusterPlace, onlyKind: ShardCount | undefined) {
  const { name, stateFile } = options
  const election = yield* Election
  const store = yield* Effect.serviceOption(LeaseStore)
  const storedCount = (kind: ShardCount): StoredCount => {
    if (stateFile !== undefined) return countInFile(stateFile, kind)
    if (onlyKind !== undefined) return countInNote(Option.getOrThrow(store), kind)
    return countInRecord(Option.getOrThrow(store), { name, lease: leaseOf(options) }, kind)
  }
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
    const { check, keep } = storedCount(count)
    yield* check.pipe(Effect.catch(refuseOption))
    return {
      joined: Effect.fnUntraced(function* (joined: JoinedKind) {
        kind.isReady = yield* followReadiness(joined)
        yield* joined.accepted.pipe(
          Effect.andThen(Effect.provideService(keep, Election, election)),
          keepRunning("shards"),
          Effect.forkScoped
        )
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
