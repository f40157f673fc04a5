/** Reads a cluster for plans and moves: every primary is asked, and one that is unreachable holds all moves back. */
import { Effect } from "effect"

import { ownNode } from "./core/clusterNodes.ts"
import { type ClusterView, type PrimaryView, viewOf } from "./core/clusterView.ts"
import { readEquipment } from "./core/equipment.ts"
import { explainCommandFailure } from "./core/refusals.ts"
import { readInfo, type Shard, type ShardNode, textOf } from "./core/replies.ts"
import { readVersion } from "./core/settings.ts"
import { readUsage } from "./core/usage.ts"
import { listMigrations } from "./migrationDialects.ts"
import { type Asking, askServer, askServers, askShards, type ClusterUnreachable } from "./readCluster.ts"
import type { ValkeyCommandFailed } from "./ValkeyClient.ts"

/** The cause of a failed reading, with its remedy where one is known. */
export const explainError = (error: ClusterUnreachable | ValkeyCommandFailed): string =>
  error._tag === "ClusterUnreachable" ? error.message : explainCommandFailure(error)

/** How many servers are asked at once. */
const concurrency = 32

/** The node that leads the shard; undefined while it has none. */
export const primaryOf = ({ nodes }: Shard): ShardNode | undefined =>
  nodes.find(({ isOnline, role }) => role === "primary" && isOnline)

/**
 * Asks the primary of every shard. A shard without slots whose nodes are gone has left the cluster, though nobody
 * forgot it.
 */
export const observe = Effect.fnUntraced(function* (
  asking: Asking,
  shards: ReadonlyArray<Shard>
): Effect.fn.Return<ClusterView> {
  const primaries = shards.flatMap((shard) => primaryOf(shard) ?? [])
  const asked = yield* askServers(
    primaries,
    ({ address }) => askPrimary(asking, address),
    () => []
  )
  const byId = new Map(asked.map((server) => [server.id, server]))
  const views = shards.flatMap((shard): ReadonlyArray<PrimaryView | string> => {
    const primary = primaryOf(shard)
    if (primary === undefined)
      return shard.slots.length === 0
        ? []
        : [`${shard.nodes[0]?.address ?? shard.id} does not serve, and no replica has taken over`]
    const { answer, failure } = byId.get(primary.id) ?? {}
    if (answer !== undefined) return [{ ...answer, shard: shard.id }]
    return [failure ? explainCommandFailure(failure) : `${primary.address} is no longer the address of its primary`]
  })
  return viewOf(
    views.filter((view) => typeof view !== "string"),
    views.filter((view) => typeof view === "string")
  )
})

/** Asks one server all that a `ClusterView` needs. */
export const askPrimary = Effect.fnUntraced(function* (asking: Asking, address: string) {
  const { send } = asking
  const [server, shards, clusterInfo] = yield* Effect.all(
    [
      Effect.flatMap(askServer(send, address), ({ id, info, nodes }) => {
        const version = readVersion(info)
        return Effect.map(listMigrations(send, { address, version }), (migrations) => ({
          id,
          version,
          usage: readUsage(info),
          equipment: readEquipment(info),
          openSlots: ownNode(nodes)?.openSlots ?? [],
          migrations
        }))
      }),
      askShards(asking, address),
      send(address, "CLUSTER INFO")
    ],
    { concurrency: "unbounded" }
  )
  return { address, ...server, shards, isOk: readInfo(textOf(clusterInfo), "cluster_state") === "ok" }
})

/**
 * Asks every node that is online, replicas included, as any of them may lead soon. Leaves out those that do not answer,
 * and fails when one refuses.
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
