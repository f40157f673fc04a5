/**
 * Takes servers out of a Valkey or Redis Cluster. It is apart from `engine/valkey`, which never changes the cluster's members.
 *
 * The user needs `+info +cluster|shards +cluster|nodes +cluster|failover +cluster|reset +cluster|forget`.
 */
import { checkOptions } from "@coterie/membership/options"
import { Effect, type Scope } from "effect"

import { readInfo, readShards, type Shard, textOf } from "../engine/valkey/core/replies.ts"
import {
  makeSend,
  type Send,
  type ValkeyClientMissing,
  ValkeyCommandFailed
} from "../engine/valkey/ValkeyClient.ts"
import { ValkeyOptions } from "../engine/valkey/ValkeyOptions.ts"
import type { ClusterServer, ServerCommand } from "./core/nextServerStep.ts"
import { readRoles, type Role } from "./core/readRoles.ts"

export {
  checkServerRemoval,
  type ClusterServer,
  nextServerStep,
  type ServerRemoval
} from "./core/nextServerStep.ts"

/** The servers of one cluster. */
export interface ValkeyMembers {
  /** Asks every server. `seeds` are tried after the configured nodes, which may have left the cluster. */
  read(seeds?: ReadonlyArray<string>): Effect.Effect<ReadonlyArray<ClusterServer>, ValkeyCommandFailed>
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
      ({ shards }) => shards.some(({ slots }) => slots.length > 0),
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
      const views = new Map<string, View | undefined>()
      // While servers forget one another, one may list more than the first.
      for (
        let found = nodesIn([first]);
        found.length > 0;
        found = nodesIn([...views.values()]).filter(({ id }) => !views.has(id))
      ) {
        yield* Effect.forEach(
          new Map(found.map(({ address, id }) => [id, address])),
          ([id, address]) =>
            Effect.map(hasPort(address) ? viewOf(ask(address), id) : Effect.undefined, (view) =>
              views.set(id, view)
            ),
          { concurrency: 16 }
        )
      }
      return serversIn(views)
    }),
    send: (command) => sendAll(send, command)
  }
})

const sendAll = (
  send: Send,
  { at, command, next, words }: ServerCommand
): Effect.Effect<void, ValkeyCommandFailed> =>
  Effect.forEach(at, (address) => Effect.result(send(address, command, ...words)), { concurrency: 16 }).pipe(
    Effect.flatMap((results) => Effect.forEach(results, Effect.fromResult, { discard: true })),
    Effect.flatMap(() => (next === undefined ? Effect.void : sendAll(send, next)))
  )

/** What one server says. */
interface View {
  readonly self: string | undefined
  readonly shards: ReadonlyArray<Shard>
  /** By id. In `shards`, a primary that has failed or was reset looks like an owner of its former shard's slots. */
  readonly roles: ReadonlyMap<string, Role>
  readonly isInSync: boolean
}

const readView = (send: Send, address: string, isTls: boolean): Effect.Effect<View, ValkeyCommandFailed> =>
  Effect.map(
    Effect.all([
      send(address, "CLUSTER SHARDS"),
      send(address, "CLUSTER NODES"),
      send(address, "INFO", "replication")
    ]),
    ([shards, nodes, info]) => ({
      self: /^(\w+) \S+ myself/m.exec(textOf(nodes))?.[1],
      shards: readShards(shards, address, isTls),
      roles: readRoles(textOf(nodes)),
      isInSync: readInfo(textOf(info), "master_link_status") === "up"
    })
  )

/** Undefined when the server is silent, or another one has its address. One that refuses us is not silent. */
const viewOf = (ask: Effect.Effect<View, ValkeyCommandFailed>, id: string) =>
  ask.pipe(
    Effect.map((view) => (view.self === id ? view : undefined)),
    Effect.catchIf(
      ({ isRefusal }) => !isRefusal,
      () => Effect.undefined
    )
  )

/** The cluster drops the address of a server once another one answers there, and lists it without a port. */
const hasPort = (address: string): boolean => /:[1-9]\d*$/.test(address)

const nodesIn = (views: ReadonlyArray<View | undefined>) =>
  views
    .flatMap((view) => view?.shards ?? [])
    .flatMap((shard) => shard.nodes.map((node) => ({ ...node, shard })))

const serversIn = (views: ReadonlyMap<string, View | undefined>): ReadonlyArray<ClusterServer> =>
  [...Map.groupBy(nodesIn([...views.values()]), ({ id }) => id)].map(([id, listings]) => {
    const own = views.get(id)
    const known = nodesIn([own])
    const roles = [own, ...views.values()].flatMap((view) => view?.roles.get(id) ?? [])
    return {
      id,
      address: listings.map(({ address }) => address).find(hasPort) ?? `node ${id.slice(0, 8)}`,
      primaryId: roles[0]?.primaryId,
      shardPeers: [...new Set(listings.flatMap(({ shard }) => shard.nodes.map((node) => node.id)))].filter(
        (peer) => peer !== id
      ),
      slots: Math.max(0, ...roles.map(({ slots }) => slots)),
      answers: own !== undefined,
      // Redis never marks a server without an address as failed, as nobody pings it.
      isFailed: listings.every(({ address, isOnline }) => !isOnline || !hasPort(address)),
      isInSync: own?.isInSync === true,
      knows: known.map((node) => node.id).filter((other) => other !== id)
    }
  })
