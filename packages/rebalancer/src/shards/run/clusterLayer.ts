/**
 * The one assembly below `ShardCluster` and `runShards`: the place where processes meet, the ports for probes and for
 * `coterie shards`, and the supervisor of the kinds.
 */
import { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, FiberHandle, Layer } from "effect"

import { type JoinedKind, KindSupervisor } from "../node/KindSupervisor.ts"
import { ShardDirectory } from "../node/ShardDirectory.ts"
import { bootstrap, type BootstrapFailure, type ClusterPlace, intervalOf } from "./bootstrap.ts"
import { followReadiness, serveProbes } from "./serveProbes.ts"
import { standAside } from "./standAside.ts"

/** Joins the cluster until the scope closes. Fails when a port or a file cannot be opened. */
export const clusterLayer = (
  options: ClusterPlace
): Layer.Layer<Election | Membership | PeerCalls | ShardDirectory | KindSupervisor, BootstrapFailure | OptionInvalid> =>
  Layer.merge(Layer.effect(KindSupervisor, superviseKinds(options)), serveOps(options)).pipe(
    // Without it, no shard would get an owner while a process without kinds leads.
    Layer.provideMerge(ShardDirectory.layer({ interval: intervalOf(options) })),
    Layer.provideMerge(bootstrap(options))
  )

/** `ShardCluster` is a layer, so a wrong option is a defect. The code that it shares with `runShards` names that. */
export const refuseOption = ({ detail, option }: OptionInvalid): Effect.Effect<never> =>
  Effect.die(new OptionInvalid({ of: "ShardCluster", option, detail }))

/** The code of this port is loaded only where it is wanted. */
const serveOps = ({ name, ops }: ClusterPlace): Layer.Layer<never, never, ShardDirectory> =>
  ops === undefined
    ? Layer.empty
    : Layer.unwrap(Effect.promise(async () => (await import("./serveShards.ts")).serveShards(name, ops)))

const superviseKinds = Effect.fnUntraced(function* (options: ClusterPlace) {
  const aside = yield* makeAside
  const kinds = new Set<{ isReady: () => boolean; isLeaving: boolean }>()
  const interval = intervalOf(options)
  // No layer knows whether kinds are still to come, so a process without one is unready.
  yield* serveProbes(options, () => kinds.size > 0 && [...kinds].every(({ isReady }) => isReady()))

  /** A program may close one kind's layer and go on. */
  const resumeIfStaying = Effect.suspend(() =>
    kinds.size > 0 && [...kinds].every(({ isLeaving }) => !isLeaving) ? aside.end : Effect.void
  )

  const admit = Effect.gen(function* () {
    const kind = { isReady: (): boolean => false, isLeaving: false }
    yield* Effect.acquireRelease(
      Effect.sync(() => kinds.add(kind)),
      () =>
        Effect.andThen(
          Effect.sync(() => kinds.delete(kind)),
          resumeIfStaying
        )
    )
    yield* resumeIfStaying
    return {
      joined: Effect.fnUntraced(function* (joined: JoinedKind) {
        kind.isReady = yield* followReadiness(joined)
      }),
      beforeLeaving: Effect.andThen(
        Effect.sync(() => (kind.isLeaving = true)),
        aside.begin
      )
    }
  })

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
