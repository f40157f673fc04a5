/**
 * Takes servers out of a Valkey or Redis Cluster. It is apart from `engine/valkey`, which never changes the cluster's
 * members.
 *
 * The user needs `+info +cluster|shards +cluster|nodes +cluster|failover +cluster|reset +cluster|forget`, and
 * `+acl|dryrun` for `checkRights`. With `min-replicas-to-write`, it also needs `+config|get`.
 */
import { checkOptions } from "@coterie/membership/internal/options"
import { Effect, type Scope } from "effect"

import { checkRights, type Precheck } from "./checkRights.ts"
import { type ClusterServer, laterCommands, type ServerCommand, type ServerRemoval } from "./core/nextServerStep.ts"
import { rightFor } from "./core/refusals.ts"
import { fieldsOf, readInfo, readShards, type Shard, textOf } from "./core/replies.ts"
import { countSlots } from "./core/slots.ts"
import { askServer, askServers, hasPort, hasSlots, type ServerView } from "./readCluster.ts"
import { makeSend, type Send, type ValkeyClientMissing, ValkeyCommandFailed } from "./ValkeyClient.ts"
import { ValkeyOptions } from "./ValkeyOptions.ts"

export { checkServerRemoval, type ClusterServer, nextServerStep, type ServerRemoval } from "./core/nextServerStep.ts"

/** The servers of one cluster. */
export interface ValkeyMembers {
  /** Asks every server. `seeds` are tried after the configured nodes, which may have left the cluster. */
  read(seeds?: ReadonlyArray<string>): Effect.Effect<ReadonlyArray<ClusterServer>, ValkeyCommandFailed>
  /** Whether the user may send all that the removal will. `makeValkeyMembers` always gives it. */
  checkRights?(removal: ServerRemoval, all: ReadonlyArray<ClusterServer>): Effect.Effect<Precheck>
  /** Sends the command to all its addresses, and then fails with the first failure. */
  send(command: ServerCommand): Effect.Effect<void, ValkeyCommandFailed>
}

/** Takes the options of `layerValkey`; the connections close with the scope. Fails when `ioredis` is not installed. */
export const makeValkeyMembers = Effect.fnUntraced(function* (
  input: (typeof ValkeyOptions)["~type.make.in"]
): Effect.fn.Return<ValkeyMembers, ValkeyClientMissing, Scope.Scope> {
  const options = yield* checkOptions("members/valkey", ValkeyOptions, input)
  const send = yield* makeSend(() => options)
  const ask = (address: string) => readView(send, address, options.tls !== undefined)
  const clusterAt = (address: string) =>
    Effect.filterOrFail(
      ask(address),
      ({ shards }) => hasSlots(shards),
      () =>
        new ValkeyCommandFailed({
          address,
          command: "CLUSTER SHARDS",
          isRefusal: false,
          detail: "it knows no slots"
        })
    )
  return {
    read: Effect.fnUntraced(function* (seeds = []) {
      const first = yield* Effect.firstSuccessOf([...options.nodes, ...seeds].map(clusterAt))
      const asked = yield* askServers(
        nodesIn([first]),
        ({ address }) => ask(address),
        (view) => nodesIn([view])
      )
      // A server that refuses us has responded, and no removal may take it for dead.
      const refusal = asked.find(({ failure }) => failure?.isRefusal === true)?.failure
      if (refusal !== undefined) return yield* refusal
      return serversIn(new Map(asked.map(({ answer, id }) => [id, answer])))
    }),
    checkRights: (removal, all) =>
      checkRights(
        send,
        laterCommands(removal, all).flatMap(({ at, command, words }) =>
          at.map((address) => ({
            address,
            user: options.username ?? "default",
            right: rightFor(command),
            command: [command, ...words].join(" ")
          }))
        )
      ),
    send: (command) => sendAll(send, command)
  }
})

const sendAll = (send: Send, { at, command, next, words }: ServerCommand): Effect.Effect<void, ValkeyCommandFailed> =>
  Effect.forEach(at, (address) => Effect.result(send(address, command, ...words)), { concurrency: 16 }).pipe(
    Effect.flatMap((results) => Effect.forEach(results, Effect.fromResult, { discard: true })),
    Effect.flatMap(() => (next === undefined ? Effect.void : sendAll(send, next)))
  )

/**
 * What one server says. In `shards`, a primary that has failed or was reset looks like an owner of its former shard's
 * slots.
 */
interface View extends ServerView {
  readonly shards: ReadonlyArray<Shard>
  readonly replicasMin: ClusterServer["replicasMin"]
}

const readView = Effect.fnUntraced(function* (
  send: Send,
  address: string,
  isTls: boolean
): Effect.fn.Return<View, ValkeyCommandFailed> {
  const shards = readShards(yield* send(address, "CLUSTER SHARDS"), address, isTls)
  const view = yield* askServer(send, address, "replication")
  // `INFO` shows only whether the server demands any replicas.
  const demandsAny = readInfo(view.info, "min_slaves_good_slaves") !== undefined
  return { ...view, shards, replicasMin: demandsAny ? yield* readReplicasMin(send, address) : undefined }
})

const readReplicasMin = (send: Send, address: string) =>
  send(address, "CONFIG GET", "min-replicas-to-write").pipe(
    Effect.map((reply) => Number(textOf(fieldsOf(reply).get("min-replicas-to-write"))) || ("unread" as const)),
    Effect.catchIf(
      ({ isRefusal }) => isRefusal,
      () => Effect.succeed("unread" as const)
    )
  )

const nodesIn = (views: ReadonlyArray<View | undefined>) =>
  views.flatMap((view) => view?.shards ?? []).flatMap((shard) => shard.nodes.map((node) => ({ ...node, shard })))

const serversIn = (views: ReadonlyMap<string, View | undefined>): ReadonlyArray<ClusterServer> =>
  [...Map.groupBy(nodesIn([...views.values()]), ({ id }) => id)].map(([id, listings]) => {
    const own = views.get(id)
    const known = nodesIn([own])
    const roles = [own, ...views.values()].flatMap((view) => view?.nodes.find((node) => node.id === id) ?? [])
    return {
      id,
      address: listings.map(({ address }) => address).find(hasPort) ?? `node ${id.slice(0, 8)}`,
      primaryId: roles[0]?.primaryId,
      shardPeers: [...new Set(listings.flatMap(({ shard }) => shard.nodes.map((node) => node.id)))].filter(
        (peer) => peer !== id
      ),
      slots: Math.max(0, ...roles.map(({ slots }) => countSlots(slots))),
      answers: own !== undefined,
      // Redis never marks a server without an address as failed, as nobody pings it.
      isFailed: listings.every(({ address, isOnline }) => !isOnline || !hasPort(address)),
      isInSync: readInfo(own?.info ?? "", "master_link_status") === "up",
      knows: known.map((node) => node.id).filter((other) => other !== id),
      replicasMin: own?.replicasMin
    }
  })
