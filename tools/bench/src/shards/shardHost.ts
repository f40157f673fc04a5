/** A process of Coterie's shards; it says which ones run in it. See `HostSettings`. */
import { Election } from "@coterie/election"
import { witnessIn } from "@coterie/election/-/src/deaths/machineWitness.ts"
import { DeathProofs } from "@coterie/election/internal/DeathProofs"
import { electionAmong } from "@coterie/election/internal/electionAmong"
import type { Membership, PeerCalls } from "@coterie/membership"
import { ShardKind } from "@coterie/rebalancer"
import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
import { NodeRuntime } from "@effect/platform-node"
import { Effect, Layer, Stream } from "effect"

import type { HostSettings } from "./settings.ts"

const { machine, ports, self, shards, stateFile, store } = JSON.parse(process.argv[2] ?? "{}") as HostSettings

const running = new Set<number>()
let coordinates = false
const tell = Effect.sync(() => process.stdout.write(`${JSON.stringify({ owned: [...running], coordinates })}\n`))

/** Says so when this process begins or ends to coordinate. */
const watchLeader = Effect.flatMap(Election, ({ changes }) =>
  Stream.runForEach(changes, ({ leader }) => {
    coordinates = leader === self
    return tell
  })
)

const amongPeers = electionAmong({
  cluster: "bench",
  lease: undefined,
  peers: Object.fromEntries(Object.entries(ports).map(([id, port]) => [id, `http://127.0.0.1:${port}`])),
  plaintext: true,
  secret: undefined,
  self,
  stateFile
})

const cluster: Layer.Layer<Election | Membership | PeerCalls> =
  store === undefined
    ? Layer.orDie(amongPeers)
    : Layer.orDie(ShardCluster.layer({ name: "bench", self, store, host: "127.0.0.1" }))

process.stdout.write("loaded\n")

ShardKind.make({ name: "bench", shards })
  .layer({
    run: (shard) =>
      Effect.acquireRelease(
        Effect.andThen(
          Effect.sync(() => running.add(shard)),
          tell
        ),
        () =>
          Effect.andThen(
            Effect.sync(() => running.delete(shard)),
            tell
          )
      )
  })
  .pipe(
    Layer.merge(Layer.effectDiscard(Effect.forkScoped(watchLeader))),
    Layer.provide(cluster),
    Layer.launch,
    Effect.provideService(DeathProofs, witnessIn(machine)),
    NodeRuntime.runMain
  )
