/** What the ports of a cluster share: connections, the way to see the whole cluster, and its events. */
import { Effect, PubSub, type Scope, Stream } from "effect"

import { type ClusterView, findObstacle } from "./core/clusterView.ts"
import { handCommands } from "./core/handCommands.ts"
import type { Shard } from "./core/replies.ts"
import { findRisk, migrationOf, readSettings, settingNames } from "./core/settings.ts"
import { countMigration } from "./migrationMetrics.ts"
import { askNodes, type ClusterUnreachable, findShards, observe, primaryOf } from "./observe.ts"
import { makeSend, type Send, type ValkeyClientMissing } from "./ValkeyClient.ts"
import type { ValkeyCluster } from "./ValkeyCluster.ts"
import type { ValkeyEvent } from "./ValkeyEvent.ts"
import type { ValkeyOptions } from "./ValkeyOptions.ts"

/** A cluster as its ports use it. */
export interface Cluster {
  readonly options: ValkeyOptions
  readonly send: Send
  readonly shards: Effect.Effect<ReadonlyArray<Shard>, ClusterUnreachable>
  /** Asks every primary what it sees. */
  readonly observe: Effect.Effect<ClusterView, ClusterUnreachable>
  /** Why slots cannot be moved now, in one sentence with what to do; undefined when they can. */
  readonly obstacleIn: (view: ClusterView) => Effect.Effect<string | undefined>
  /** Why slots must not be moved until somebody changes the servers; undefined when they may. */
  readonly refusal: (view: ClusterView) => Effect.Effect<string | undefined>
  readonly publish: (event: ValkeyEvent) => Effect.Effect<void>
  readonly service: ValkeyCluster["Service"]
}

/** Events kept for a slow reader. */
const eventsMax = 1000

/** Nodes that are asked what the cluster is, besides those in the options: also when those are gone it is found. */
const nodesMax = 16

/** Opens connections when they are needed; they close with the scope. */
export const makeCluster: (
  options: ValkeyOptions
) => Effect.Effect<Cluster, ValkeyClientMissing, Scope.Scope> = Effect.fnUntraced(function* (options) {
  const send = yield* makeSend(options)
  const published = yield* PubSub.sliding<ValkeyEvent>(eventsMax)
  const asking = { send, isTls: options.tls !== undefined }
  let found: ReadonlyArray<string> = []
  const shards = Effect.suspend(() => findShards(asking, [...new Set([...options.nodes, ...found])])).pipe(
    Effect.tap((all) =>
      Effect.sync(() => {
        const online = all.flatMap(({ nodes }) => nodes.filter(({ isOnline }) => isOnline))
        found = online.slice(0, nodesMax).map(({ address }) => address)
      })
    )
  )
  const look = Effect.flatMap(shards, (all) => observe(asking, all))

  const refusal = Effect.fnUntraced(
    function* ({ primaries }: ClusterView) {
      const old = primaries.find(({ version }) => migrationOf(version) !== "source")
      if (old !== undefined) {
        const { name, version } = old.version
        return `${old.address} runs ${name} ${version}: slots are moved for you from Valkey 9 on, and by hand before`
      }
      const risks = yield* askNodes(yield* shards, (address) =>
        Effect.map(send(address, "CONFIG GET", ...settingNames), (reply) => {
          const risk = findRisk(readSettings(reply))
          return risk === undefined ? undefined : `${address}: ${risk}`
        })
      )
      return risks.find((risk) => risk !== undefined)
    },
    Effect.catch(({ message }) => Effect.succeed(message))
  )

  const obstacleIn = (view: ClusterView) =>
    Effect.map(refusal(view), (reason) => reason ?? findObstacle(view))

  return {
    options,
    send,
    shards,
    observe: look,
    obstacleIn,
    refusal,
    publish: (event) => Effect.andThen(PubSub.publish(published, event), countMigration(event)),
    service: {
      shards: Effect.map(shards, (all) => all.map(describeShard)),
      obstacle: look.pipe(
        Effect.flatMap(obstacleIn),
        Effect.catch(({ message }) => Effect.succeed(message))
      ),
      commands: (moves) =>
        Effect.map(look, ({ primaries }) =>
          handCommands(
            primaries,
            moves.map(({ shard, source, target }) => ({ slot: shard, from: source, to: target }))
          )
        ),
      events: Stream.fromPubSub(published)
    }
  }
})

const describeShard = (shard: Shard) => {
  const primary = primaryOf(shard)
  return {
    id: shard.id,
    primary: primary?.address,
    replicas: shard.nodes.filter((node) => node !== primary).map(({ address }) => address),
    slots: shard.slots.reduce((sum, { first, last }) => sum + last - first + 1, 0),
    ranges: shard.slots,
    servers: shard.nodes
  }
}
