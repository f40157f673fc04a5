/**
 * The session with a Valkey Cluster. It connects at its first use: an agent reads the cluster through the feature
 * `slots`.
 */
import type { EngineReading } from "@coterie/election"
import { Context, Duration, Effect, Layer, Schema, Scope } from "effect"

import type { OpenOptions } from "../EngineKind.ts"
import { type EngineProblem, type EngineSession, usualInspectTimeout } from "../EngineSession.ts"
import { type HandOver, HandOverFailed } from "../HandOver.ts"
import type { ValkeyConfig } from "./config.ts"
import { problemOf, valkeyConnection } from "./connection.ts"
import {
  clusterReading,
  inspectCluster,
  Inspection,
  layerValkey,
  ValkeyCluster,
  ValkeyFailover,
  ValkeySurvey
} from "./driver/valkey.ts"
import { checkPermissions, promote } from "./failover.ts"
import { clusterTable } from "./health/core/clusterTable.ts"
import { rearrange } from "./health/core/rearrange.ts"
import type { MeasureSlots } from "./MeasureSlots.ts"
import { describeShards } from "./report/describeShards.ts"
import { shardReport } from "./report/shardReport.ts"

/** Time between the two readings from which `check` computes loads. */
const window = Duration.seconds(1)

const listServers: MeasureSlots = ({ survey }) => {
  const shards = survey === undefined ? [] : clusterTable(survey).map(shardReport)
  return Effect.succeed({
    fields: { shards },
    lines: (paint) => describeShards(shards, paint),
    unmeasured: []
  })
}

/** Fails with `AgentFailed` when a file cannot be read. */
export const open = Effect.fnUntraced(function* (
  engine: ValkeyConfig,
  key: string,
  { lookTimeout }: OpenOptions,
  measureSlots: MeasureSlots = listServers
) {
  const options = { ...(yield* valkeyConnection(engine, key)), acceptKeysOnly: true, window }
  const connect = yield* Layer.build(layerValkey({ ...options, ...(lookTimeout && { timeout: lookTimeout }) })).pipe(
    Scope.provide(yield* Effect.scope),
    Effect.mapError(problemOf),
    Effect.cached
  )
  const failover = Effect.map(connect, Context.get(ValkeyFailover))
  let last: Inspection | undefined
  const surveys = Effect.map(connect, Context.get(ValkeySurvey))
  const inspect: EngineSession["inspect"] = Effect.fnUntraced(function* ({ onAnswers, readsData, timeout }) {
    last = yield* Effect.mapError(inspectCluster(yield* surveys, timeout, readsData), problemOf)
    onAnswers?.(Schema.encodeSync(Schema.toCodecJson(Inspection))(last))
    return clusterReading(last)
  })
  const movingSlots = failover.pipe(
    Effect.flatMap((driver) => driver.movingSlots),
    Effect.catch(({ detail }) => Effect.succeed(detail))
  )
  const session: EngineSession = {
    rearrange,
    inspect,
    showsAgents: (addresses) =>
      surveys.pipe(
        Effect.flatMap(({ showsAgents }) => showsAgents(addresses)),
        Effect.orElseSucceed(() => false)
      ),
    nodes: Effect.flatMap(connect, (parts) => nodesOf(Context.get(parts, ValkeyCluster), engine)),
    measure: (limits) => Effect.suspend(() => measureSlots({ ...limits, connect, survey: last, window })),
    handOver: handOverBy(failover),
    restartObstacle: movingSlots,
    removal: Effect.flatMap(
      Effect.promise(() => import("./removal.ts")),
      ({ openRemoval }) =>
        openRemoval(engine, key, { inspect: inspect({ timeout: usualInspectTimeout, readsData: true }), movingSlots })
    )
  }
  return session
})

const nodesOf = Effect.fnUntraced(function* (cluster: ValkeyCluster["Service"], { password, url }: ValkeyConfig) {
  const addresses = (yield* Effect.mapError(cluster.shards, problemOf))
    .flatMap(({ servers = [], slots }) => servers.filter(({ isOnline }) => isOnline || slots > 0))
    .map(({ address }) => address)
    // The cluster lists a node id that was reset without a port.
    .filter((address) => /:[1-9]\d*$/.test(address))
    .toSorted()
  const obstacle = yield* cluster.obstacle
  return {
    nodes: [...new Set(addresses)].map((name) => ({ name, url: `${url.split("://")[0]}://${name}` })),
    notes: [
      ...(obstacle === undefined ? [] : [`slots cannot move yet: ${obstacle}`]),
      ...(password === undefined
        ? []
        : [
            "before you set mode: act, set primaryauth on every server, and give this user permission to move slots; docs/operators/valkey.md lists both"
          ]),
      "the agents will turn on cluster-slot-stats-enabled on the servers (rebalancer.enableSlotStats)"
    ]
  }
})

/** A member's first alias is its node id. */
const serverOf = ({ members }: EngineReading, name = "") => {
  const member = members.find((one) => one.name === name)
  return { address: member?.address ?? name, id: member?.aliases?.[0] ?? "" }
}

/** Hands a shard over with a plain `CLUSTER FAILOVER`, which loses no write. */
const handOverBy = (connect: Effect.Effect<ValkeyFailover["Service"], EngineProblem>): HandOver => {
  const failover = Effect.mapError(connect, ({ detail }) => new HandOverFailed({ kind: "notNow", detail }))
  return {
    // The primary needs the right too, to take the shard back.
    check: Effect.fnUntraced(function* ({ group, reading }) {
      const addresses = group.copies.map(({ member }) => serverOf(reading, member).address)
      return yield* checkPermissions(yield* failover, addresses)
    }),
    run: Effect.fnUntraced(function* ({ group, reading, to }) {
      yield* promote(yield* failover, serverOf(reading, to), serverOf(reading, group.leader))
      return to
    })
  }
}
