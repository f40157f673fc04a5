/** Asks the servers of a cluster what they see, each for itself. */
import { Effect, Schema } from "effect"

import { type ClusterView, type PrimaryView, viewOf } from "./core/clusterView.ts"
import { explainCommandFailure } from "./core/refusals.ts"
import { readInfo, readOpenSlots, readShards, type Shard, type ShardNode, textOf } from "./core/replies.ts"
import { readVersion } from "./core/settings.ts"
import { hasTwoPrimaries, withOwnerFirst } from "./core/twoPrimaries.ts"
import { readUsage } from "./core/usage.ts"
import { listMigrations } from "./migrationDialects.ts"
import type { Send, ValkeyCommandFailed } from "./ValkeyClient.ts"

/** No node of the cluster could say what the cluster is. */
export class ClusterUnreachable extends Schema.TaggedError<ClusterUnreachable>()("ClusterUnreachable", {
  detail: Schema.String
}) {
  override get message(): string {
    return `no node reports the cluster's topology: ${this.detail}`
  }
}

/** The cause of a failed reading, with its remedy where one is known. */
export const explainError = (error: ClusterUnreachable | ValkeyCommandFailed): string =>
  error._tag === "ClusterUnreachable" ? error.message : explainCommandFailure(error)

/** How many servers are asked at once. */
const concurrency = 32

/** What asking takes. */
export interface Asking {
  readonly send: Send
  readonly isTls: boolean
}

/** The shards as the first node that knows of any slots sees them. A server that was reset knows only itself, so its answer is the last resort. */
export const findShards = Effect.fnUntraced(function* (asking: Asking, nodes: ReadonlyArray<string>) {
  let withoutSlots: ReadonlyArray<Shard> | undefined
  const ask = Effect.fnUntraced(function* (address: string) {
    const shards = yield* Effect.mapError(askShards(asking, address), explainCommandFailure)
    if (hasSlots(shards)) return shards
    withoutSlots = shards
    return yield* Effect.fail(`${address} knows no slots`)
  })
  return yield* Effect.raceAll(nodes.map(ask)).pipe(
    Effect.catch((detail) =>
      withoutSlots === undefined
        ? Effect.fail(new ClusterUnreachable({ detail }))
        : Effect.succeed(withoutSlots)
    )
  )
})

/** Whether any of the shards owns a slot. */
export const hasSlots = (shards: ReadonlyArray<Shard>): boolean =>
  shards.some(({ slots }) => slots.length > 0)

const askShards = Effect.fnUntraced(function* ({ isTls, send }: Asking, address: string) {
  const shards = readShards(yield* send(address, "CLUSTER SHARDS"), address, isTls)
  if (!shards.some(hasTwoPrimaries)) return shards
  const clusterNodes = textOf(yield* send(address, "CLUSTER NODES"))
  return shards.map((shard) => (hasTwoPrimaries(shard) ? withOwnerFirst(shard, clusterNodes) : shard))
})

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
const askPrimary = Effect.fnUntraced(function* (asking: Asking, shard: Shard) {
  const { send } = asking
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
      askShards(asking, address),
      send(address, "CLUSTER NODES"),
      send(address, "CLUSTER INFO")
    ],
    { concurrency: "unbounded" }
  ).pipe(Effect.mapError(explainCommandFailure))
  return {
    address,
    id: node.id,
    shard: shard.id,
    ...server,
    shards,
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
