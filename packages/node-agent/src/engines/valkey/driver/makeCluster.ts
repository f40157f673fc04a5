/** What the ports of a cluster share: connections, the way to see the whole cluster, and its events. */
import { monotonicMillis } from "@coterie/membership"
import { checkOptions } from "@coterie/membership/internal/options"
import type { PlannedMove } from "@coterie/rebalancer/internal/MigrationDispatcher"
import { Effect, PubSub, type Scope, Stream } from "effect"

import { type ClusterView, findObstacle, findOldServer, type PrimaryView } from "./core/clusterView.ts"
import { handCommands } from "./core/handCommands.ts"
import type { LargeKeys } from "./core/largeKeys.ts"
import { newcomerSeconds, type Readiness, readinessOf } from "./core/readiness.ts"
import { explainCommandFailure } from "./core/refusals.ts"
import { readLibraries, type Shard } from "./core/replies.ts"
import { findRisk, readSettings, settingNames } from "./core/settings.ts"
import type { Reading } from "./core/slotLoads.ts"
import { countSlots } from "./core/slots.ts"
import { countMigration } from "./migrationMetrics.ts"
import { askNodes, observe, primaryOf } from "./observe.ts"
import { type ClusterUnreachable, findShards, hasSlots, type Listed } from "./readCluster.ts"
import { makeSlotReader } from "./readCounters.ts"
import { AllowsNoReplica } from "./SlotMover.ts"
import { makeSend, type Send, type ValkeyClientMissing, type ValkeyCommandFailed } from "./ValkeyClient.ts"
import type { ValkeyCluster } from "./ValkeyCluster.ts"
import type { ValkeyEvent } from "./ValkeyEvent.ts"
import { ValkeyOptions } from "./ValkeyOptions.ts"

/** A cluster as its ports use it. */
export interface Cluster {
  /** The options in force: `reconfigure` replaces them. */
  readonly options: () => ValkeyOptions
  readonly send: Send
  readonly shards: Effect.Effect<ReadonlyArray<Shard>, ClusterUnreachable>
  /** Asks every primary what it sees. */
  readonly observe: Effect.Effect<ClusterView, ClusterUnreachable>
  /** Why slots cannot be moved now, in one sentence with what to do; undefined when they can. */
  readonly obstacleIn: (view: ClusterView) => Effect.Effect<string | undefined>
  /** Why slots must not be moved until somebody changes the servers; undefined when they may. */
  readonly refusal: (view: ClusterView) => Effect.Effect<string | undefined>
  /** Which primaries cannot take slots. */
  readonly readiness: (view: ClusterView) => Effect.Effect<Readiness, ValkeyCommandFailed>
  /** Reads the counters of all slots, and estimates their memory. */
  readonly readCounters: (view: ClusterView) => Effect.Effect<Reading, ValkeyCommandFailed>
  /** Corrects the estimates of slots that turned out to take this many times the memory. */
  readonly correctMemory: (slots: ReadonlyArray<number>, ratio: number) => void
  /** Remembers slots that brought far more than their estimate, for as long as they hold it. */
  readonly noteLargeKeys: (keys: LargeKeys) => void
  /** All of those slots, ascending. */
  readonly slotsWithLargeKeys: () => ReadonlyArray<number>
  readonly publish: (event: ValkeyEvent) => Effect.Effect<void>
  readonly service: ValkeyCluster["Service"]
}

/** Events kept for a slow reader. */
const eventsMax = 1000

/** Nodes that are asked what the cluster is, besides those in the options: also when those are gone it is found. */
const nodesMax = 16

/** Opens connections when they are needed; they close with the scope. */
export const makeCluster: (options: ValkeyOptions) => Effect.Effect<Cluster, ValkeyClientMissing, Scope.Scope> =
  Effect.fnUntraced(function* (first) {
    let options = first
    const send = yield* makeSend(() => options)
    const published = yield* PubSub.sliding<ValkeyEvent>(eventsMax)
    const asking = {
      send,
      get isTls() {
        return options.tls !== undefined
      }
    }
    const { noteServers, readiness } = makeReadiness(send)
    let found: ReadonlyArray<Listed> = []
    const shards = Effect.suspend(() => findShards(asking, options.nodes, found)).pipe(
      Effect.tap((all) =>
        Effect.sync(() => {
          const online = all.flatMap(({ nodes }) => nodes.filter(({ isOnline }) => isOnline))
          if (hasSlots(all)) found = online.slice(0, nodesMax)
        })
      ),
      Effect.tap(noteServers)
    )
    const readView = Effect.flatMap(shards, (all) => observe(asking, all))

    const { keysOnly, nodeLoadsOnly, ...reader } = makeSlotReader(send)

    const refusal = (view: ClusterView) => Effect.map(findRiskIn(send, view), (risk) => risk ?? findOldServer(view))

    const obstacleIn = (view: ClusterView) => Effect.map(refusal(view), (reason) => reason ?? findObstacle(view))

    return {
      options: () => options,
      send,
      shards,
      observe: readView,
      obstacleIn,
      refusal,
      readiness,
      ...reader,
      publish: (event) => Effect.andThen(PubSub.publish(published, event), countMigration(event)),
      service: {
        shards: Effect.map(shards, (all) => all.map(describeShard)),
        obstacle: readView.pipe(
          Effect.flatMap(obstacleIn),
          Effect.catch(({ message }) => Effect.succeed(message))
        ),
        commands: (moves) => Effect.flatMap(readView, (view) => commandsFor({ send, options }, view, moves)),
        keysOnly,
        nodeLoadsOnly,
        events: Stream.fromPubSub(published),
        reconfigure: (next) =>
          Effect.map(checkOptions("engine/valkey", ValkeyOptions, next), (checked) => void (options = checked))
      }
    }
  })

const commandsFor = (
  { options, send }: { readonly options: ValkeyOptions; readonly send: Send },
  view: ClusterView,
  moves: ReadonlyArray<PlannedMove>
) =>
  Effect.map(findRiskIn(send, view), (risk) =>
    handCommands(
      view.primaries,
      moves.map(({ shard, source, target }) => ({ slot: shard, from: source, to: target })),
      { risk, needsLogin: options.password !== undefined }
    )
  )

/** Why a migration could lose writes, naming the server; undefined when it cannot, and where slots move key by key. */
const findRiskIn = (send: Send, view: ClusterView): Effect.Effect<string | undefined> => {
  if (findOldServer(view) !== undefined) return Effect.undefined
  return askNodes(view.primaries[0]?.shards ?? [], (address) =>
    Effect.map(send(address, "CONFIG GET", ...settingNames), (reply) => {
      const risk = findRisk(readSettings(reply))
      return risk === undefined ? [] : [`${address}: ${risk}`]
    })
  ).pipe(
    // Sorted, so that the same server is named each time.
    Effect.map((risks) => risks.flat().toSorted()[0]),
    Effect.catch((error) => Effect.succeed(explainCommandFailure(error)))
  )
}

const describeShard = (shard: Shard) => {
  const primary = primaryOf(shard)
  return {
    id: shard.id,
    primary: primary?.address,
    replicas: shard.nodes.filter((node) => node !== primary).map(({ address }) => address),
    slots: countSlots(shard.slots),
    ranges: shard.slots,
    servers: shard.nodes
  }
}

/** Each refusal counts in the server's `ACL LOG`, so the question is not repeated for this long. */
const refusalMillis = 60_000

/**
 * Finds out which primaries can take slots. `noteServers` must hear each list of shards. The servers of the first list
 * are no newcomers.
 */
const makeReadiness = (send: Send) => {
  let joinedAt: ReadonlyMap<string, number> | undefined
  let refusedAt = -Infinity

  const askCode = ({ address, equipment }: PrimaryView, now: number) => {
    if (equipment.libraries === 0) return Effect.succeed(new Map<string, string>())
    if (now - refusedAt < refusalMillis) return Effect.undefined
    return send(address, "FUNCTION LIST", "WITHCODE").pipe(
      Effect.map(readLibraries),
      Effect.catchIf(
        ({ isRefusal }) => isRefusal,
        () => Effect.sync(() => void (refusedAt = now))
      )
    )
  }

  return {
    noteServers: (shards: ReadonlyArray<Shard>): Effect.Effect<void> =>
      Effect.map(monotonicMillis, (now) => {
        const ids = shards.flatMap(({ nodes }) => nodes.map(({ id }) => id))
        joinedAt = new Map(ids.map((id) => [id, joinedAt ? (joinedAt.get(id) ?? now) : -Infinity]))
      }),
    readiness: Effect.fnUntraced(function* ({
      owners,
      primaries
    }: ClusterView): Effect.fn.Return<Readiness, ValkeyCommandFailed> {
      const now = yield* monotonicMillis
      const codes = yield* Effect.forEach(primaries, (primary) => askCode(primary, now), { concurrency: 8 })
      const owning = new Set(owners)
      const { unchecked, waits } = readinessOf(
        primaries.map((primary, index) => {
          const own = primary.shards.find(({ nodes }) => nodes.some(({ id }) => id === primary.id))
          return {
            ...primary,
            code: codes[index],
            isEmpty: !owning.has(primary.shard),
            isNewcomer: now - (joinedAt?.get(primary.id) ?? now) < 1000 * newcomerSeconds,
            listedReplicas: (own?.nodes.length ?? 1) - 1
          }
        })
      )
      const allowsNoReplica = yield* AllowsNoReplica
      return { unchecked, waits: waits.filter(({ lacks }) => !(allowsNoReplica && lacks === "replica")) }
    })
  }
}
