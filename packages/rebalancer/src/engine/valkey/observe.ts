/** Asks the servers of a cluster what they see, each for itself. */
import { Effect, Schema } from "effect"

import { type ClusterView, type PrimaryView, viewOf } from "./core/clusterView.ts"
import { readInfo, readOpenSlots, readShards, type Shard, type ShardNode, textOf } from "./core/replies.ts"
import { readVersion } from "./core/settings.ts"
import { readUsage } from "./core/usage.ts"
import { listMigrations } from "./migrationDialects.ts"
import type { Send, ValkeyCommandFailed } from "./ValkeyClient.ts"

/** No node of the cluster could say what the cluster is. */
export class ClusterUnreachable extends Schema.TaggedError<ClusterUnreachable>()("ClusterUnreachable", {
  detail: Schema.String
}) {
  override get message(): string {
    return `no node tells what the cluster is: ${this.detail}`
  }
}

/** How many servers are asked at once. */
const concurrency = 32

/** What asking takes. */
export interface Asking {
  readonly send: Send
  readonly isTls: boolean
}

/** The shards as the first of the nodes that answers sees them. */
export const findShards = (
  { isTls, send }: Asking,
  nodes: ReadonlyArray<string>
): Effect.Effect<ReadonlyArray<Shard>, ClusterUnreachable> =>
  Effect.raceAll(
    nodes.map((address) =>
      Effect.map(send(address, "CLUSTER SHARDS"), (reply) => readShards(reply, address, isTls))
    )
  ).pipe(Effect.mapError(({ message }) => new ClusterUnreachable({ detail: message })))

/** The node that leads the shard; undefined while it has none. */
export const primaryOf = ({ nodes }: Shard): ShardNode | undefined =>
  nodes.find(({ isOnline, role }) => role === "primary" && isOnline)

/** Asks the primary of every shard. A shard without slots whose nodes are gone has left the cluster, though nobody forgot it. */
export const observe = (asking: Asking, shards: ReadonlyArray<Shard>): Effect.Effect<ClusterView> =>
  Effect.forEach(
    shards.filter((shard) => shard.slots.length > 0 || primaryOf(shard) !== undefined),
    (shard) => Effect.result(askPrimary(asking, shard)),
    { concurrency }
  ).pipe(
    Effect.map((views) =>
      viewOf(
        views.flatMap((view) => (view._tag === "Success" ? [view.success] : [])),
        views.flatMap((view) => (view._tag === "Failure" ? [view.failure] : []))
      )
    )
  )

/** Fails with the address and the reason, as part of a sentence. */
const askPrimary = Effect.fnUntraced(function* ({ isTls, send }: Asking, shard: Shard) {
  const node = primaryOf(shard)
  if (node === undefined) {
    return yield* Effect.fail(
      `${shard.nodes[0]?.address ?? shard.id} does not serve, and no replica has taken over`
    )
  }
  const { address } = node
  const [server, shards, nodes, info] = yield* Effect.all(
    [
      Effect.flatMap(send(address, "INFO"), (reply) => {
        const [version, usage] = [readVersion(textOf(reply)), readUsage(textOf(reply))]
        return Effect.map(listMigrations(send, { address, version }), (migrations) => ({
          version,
          usage,
          migrations
        }))
      }),
      send(address, "CLUSTER SHARDS"),
      send(address, "CLUSTER NODES"),
      send(address, "CLUSTER INFO")
    ],
    { concurrency: "unbounded" }
  ).pipe(
    Effect.mapError(({ command, detail, isRefusal }) =>
      isRefusal ? `${address} refuses ${command}: ${detail}` : `${address} does not answer: ${detail}`
    )
  )
  return {
    address,
    id: node.id,
    shard: shard.id,
    ...server,
    shards: readShards(shards, address, isTls),
    isOk: readInfo(textOf(info), "cluster_state") === "ok",
    openSlots: readOpenSlots(textOf(nodes))
  } satisfies PrimaryView
})

/**
 * Asks every node that is online, replicas included, as any of them may lead soon. Leaves out those that do not answer, and fails when one
 * refuses.
 */
export const askNodes = <A>(
  shards: ReadonlyArray<Shard>,
  ask: (address: string) => Effect.Effect<A, ValkeyCommandFailed>
): Effect.Effect<ReadonlyArray<A>, ValkeyCommandFailed> =>
  Effect.forEach(
    shards.flatMap(({ nodes }) => nodes).filter(({ isOnline }) => isOnline),
    ({ address }) =>
      ask(address).pipe(
        Effect.map((answer) => [answer]),
        Effect.catchIf(
          ({ isRefusal }) => !isRefusal,
          () => Effect.succeed([])
        )
      ),
    { concurrency }
  ).pipe(Effect.map((answers) => answers.flat()))
