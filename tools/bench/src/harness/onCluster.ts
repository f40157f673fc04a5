import { join } from "node:path"

import type { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
import { Layer, Logger } from "effect"

/** The layer of a kind. */
export type Hosted<A> = Layer.Layer<A, never, Election | Membership | PeerCalls>

/** Runs a kind without logs on a `ShardCluster`, whose processes meet in a SQLite file in the directory. */
export const onCluster = <A>(layer: Hosted<A>, folder: string) =>
  layer.pipe(
    Layer.provide(ShardCluster.layer({ name: "bench", store: `sqlite:${join(folder, "shards.db")}` })),
    Layer.provide(Logger.layer([]))
  )
