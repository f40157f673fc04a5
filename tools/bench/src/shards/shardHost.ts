/** A process of Coterie's shards; it says which ones run in it. See `HostSettings`. */
import { Election } from "@coterie/election"
import { electionAmong } from "@coterie/election/internal/electionAmong"
import { ShardKind } from "@coterie/rebalancer"
import { NodeRuntime } from "@effect/platform-node"
import { Effect, Layer, Stream } from "effect"

import type { HostSettings } from "./settings.ts"

const { ports, self, shards, stateFile } = JSON.parse(process.argv[2] ?? "{}") as HostSettings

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

const cluster = electionAmong({
  cluster: "bench",
  lease: undefined,
  peers: Object.fromEntries(Object.entries(ports).map(([id, port]) => [id, `http://127.0.0.1:${port}`])),
  plaintext: true,
  secret: undefined,
  self,
  stateFile
})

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
    NodeRuntime.runMain
  )
