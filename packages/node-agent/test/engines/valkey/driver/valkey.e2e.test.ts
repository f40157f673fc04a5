import { execFile } from "node:child_process"
import { promisify } from "node:util"

import { ElectionGate, MigrationDispatcher, Placement, type PlannedMove } from "@coterie/rebalancer"
import { migrationDispatcherContract } from "@coterie/rebalancer/testing"
import { freePorts, locateCompanion, requireEngine, startValkeyCluster } from "@coterie/tools-engines"
import { assert, describe, it, layer } from "@effect/vitest"
import { Duration, Effect, Fiber, Layer, Option, Redacted, Stream } from "effect"

import { layerValkey, SlotMover, ValkeyCluster } from "../../../../src/engines/valkey/driver/valkey.ts"
import { client, dispatchAll, Engine, movesOf, quick, seeds, world } from "./servers.ts"
import { tlsProxies } from "./tlsProxies.ts"

const { available } = requireEngine("valkey", "rebalancer over a Valkey Cluster")

/** What the documentation asks for. */
const rights =
  "+info +config|get +config|set +cluster|shards +cluster|nodes +cluster|info +cluster|slot-stats +cluster|getslotmigrations +cluster|migrateslots"

/** The engine for a contract whose nodes are 1, 2 and 3, and whose shards 0 and 1 are led by nodes 1 and 2. */
const contractDispatcher = Layer.effect(
  MigrationDispatcher,
  Effect.gen(function* () {
    const dispatcher = yield* MigrationDispatcher
    const { nodes, shards } = yield* (yield* Placement).read
    const id = (node: string): string => nodes[Number(node) - 1]?.id ?? node
    const slots = [0, 1].map((owner) => shards.replicas.indexOf(owner))
    return {
      dispatch: (move) => {
        const slot = slots[move.shard] ?? -1
        return dispatcher.dispatch({
          shard: slot,
          group: slot,
          source: id(move.source),
          target: id(move.target)
        })
      }
    }
  })
)

const ownersOf = Effect.fn(function* (moves: ReadonlyArray<PlannedMove>) {
  const { nodes, shards } = yield* (yield* Placement).read
  return new Set(moves.map(({ shard }) => nodes[shards.replicas[shard] ?? -1]?.id))
})

/** Which slots carry anything, by dimension. */
const busySlots = Effect.gen(function* () {
  const { dimensions, shards } = yield* (yield* Placement).read
  return Object.fromEntries(
    dimensions.map((dimension, index) => [
      dimension,
      Array.from({ length: shards.count }, (_, slot) => slot).filter(
        (slot) => (shards.load[slot * dimensions.length + index] ?? 0) > 0
      )
    ])
  )
})

const timeout = Duration.seconds(60)

describe.skipIf(!available)("Valkey Cluster", () => {
  layer(world, { excludeTestServices: true, timeout })((it) => {
    it.effect("sees which slot is busy, having switched the statistics on itself", () =>
      Effect.gen(function* () {
        const redis = yield* client
        yield* (yield* Placement).read
        const writes = Array.from({ length: 10_000 }, () => redis.incr("{b}"))
        yield* Effect.promise(() => Promise.all(writes))
        // The slot of "b"; one key is no load.
        assert.deepStrictEqual(yield* busySlots, { cpu: [3300], bytes: [3300], keys: [], memory: [] })
      })
    )

    it.effect("moves slots with their keys while clients write, and tells what it did", () =>
      Effect.gen(function* () {
        const redis = yield* client
        const cluster = yield* ValkeyCluster
        const names = Array.from({ length: 2000 }, (_, index) => `key-${index}`)
        yield* Effect.promise(() => Promise.all(names.map((name) => redis.set(name, name))))
        const events = yield* cluster.events.pipe(
          Stream.takeUntil(({ _tag }) => _tag === "MigrationCompleted"),
          Stream.runCollect,
          Effect.forkChild({ startImmediately: true })
        )
        const moves = yield* movesOf(0, 1, 500)
        let writes = 0
        const writer = yield* Effect.forkChild(
          Effect.forever(
            Effect.promise(async () => {
              await redis.incr(`key-count-${writes % 500}`)
              writes += 1
            })
          )
        )
        assert.deepStrictEqual(yield* dispatchAll(moves), [])
        yield* Fiber.interrupt(writer)

        assert.deepStrictEqual(yield* ownersOf(moves), new Set([moves[0]?.target]))
        assert.isUndefined(yield* (yield* ElectionGate).anyGroupElecting)
        assert.deepStrictEqual(yield* Effect.promise(() => Promise.all(names.map((name) => redis.get(name)))), names)
        const counts = yield* Effect.promise(() =>
          Promise.all(Array.from({ length: 500 }, (_, index) => redis.get(`key-count-${index}`)))
        )
        assert.isAtLeast(
          counts.reduce((sum, count) => sum + Number(count), 0),
          writes
        )
        const told = yield* Fiber.join(events)
        assert.deepStrictEqual(
          told.map(({ _tag }) => _tag),
          ["MigrationStarted", "MigrationCompleted"]
        )
      })
    )

    it.effect("cuts one measurement short when it is hurried, and not the next", () =>
      Effect.flatMap(Engine, (servers) =>
        Effect.gen(function* () {
          const { read } = yield* Placement
          const reading = yield* Effect.forkChild(read)
          yield* (yield* SlotMover).hurry
          yield* Fiber.join(reading)
          assert.isTrue(Option.isNone(yield* Effect.timeoutOption(read, "2 seconds")))
        }).pipe(Effect.provide(layerValkey({ nodes: seeds(servers), ...quick, window: "10 minutes" })))
      )
    )

    it.effect("ends what an agent began that was killed in the middle", () =>
      Effect.gen(function* () {
        const servers = yield* Engine
        // More slots than one job takes.
        const moves = yield* movesOf(1, 2, 2500)
        const killed = Effect.gen(function* () {
          const begun = yield* (yield* ValkeyCluster).events.pipe(
            Stream.filter(({ _tag }) => _tag === "MigrationCompleted"),
            Stream.runHead,
            Effect.forkChild({ startImmediately: true })
          )
          yield* Effect.raceFirst(Fiber.join(begun), dispatchAll(moves))
        })
        yield* Effect.provide(killed, layerValkey({ nodes: seeds(servers), ...quick }))
        assert.deepStrictEqual(yield* dispatchAll(moves), [])
        assert.deepStrictEqual(yield* ownersOf(moves), new Set([moves[0]?.target]))
      })
    )

    it.effect("prints command lines that exchange slots between two primaries, one after the other", () =>
      Effect.gen(function* () {
        const there = yield* movesOf(0, 1, 100)
        const back = yield* movesOf(1, 0, 100)
        const lines = yield* (yield* ValkeyCluster).commands([...there, ...back])
        assert.lengthOf(lines, 2)
        const script = lines.join("\n").replaceAll("valkey-cli", locateCompanion("valkey", "valkey-cli") ?? "")
        yield* Effect.promise(() => promisify(execFile)("sh", ["-c", script]))
        assert.deepStrictEqual(yield* ownersOf(there), new Set([there[0]?.target]))
        assert.deepStrictEqual(yield* ownersOf(back), new Set([back[0]?.target]))
      })
    )

    it.effect("refuses to move while the timeouts of a server can lose writes, and names them", () =>
      Effect.gen(function* () {
        const { command, primaries } = yield* Engine
        const last = primaries.at(-1) ?? assert.fail("no primary")
        const setTimeout = (millis: string) => command(last, "CONFIG", "SET", "cluster-node-timeout", millis)
        const [move = assert.fail("no move")] = yield* movesOf(0, 1, 1)
        yield* setTimeout("15000")
        const refused = yield* Effect.flip((yield* MigrationDispatcher).dispatch(move))
        const held = yield* (yield* ElectionGate).anyGroupElecting
        yield* setTimeout("2000")
        for (const text of [refused.message, held?.detail]) {
          assert.include(text, `127.0.0.1:${last.ports["client"]}`)
          assert.include(text, "cluster-node-timeout (15000 ms)")
          assert.include(text, "cluster-manual-failover-timeout (5000 ms)")
        }
        assert.deepStrictEqual(yield* ownersOf([move]), new Set([move.source]))
      })
    )

    it.effect("says how to switch the statistics on when it may not do so itself", () =>
      Effect.gen(function* () {
        const servers = yield* Engine
        const [first = assert.fail("no primary")] = servers.primaries
        yield* servers.command(first, "CONFIG", "SET", "cluster-slot-stats-enabled", "no")
        const error = yield* Effect.flatMap(Placement, ({ read }) => Effect.flip(read)).pipe(
          Effect.provide(layerValkey({ nodes: seeds(servers) }))
        )
        assert.include(error.message, "CONFIG SET cluster-slot-stats-enabled yes")
        yield* (yield* Placement).read
      })
    )
  })

  layer(world, { excludeTestServices: true, timeout })("as a MigrationDispatcher", (it) => {
    for (const { name, run } of migrationDispatcherContract) {
      it.effect(name, () => Effect.provide(run, contractDispatcher))
    }
  })

  it.live("reaches servers by TLS, host name and IPv6 as a user with few rights", () =>
    Effect.gen(function* () {
      const tlsPorts = yield* Effect.promise(() => freePorts(3))
      const servers = yield* startValkeyCluster({
        host: "::1",
        extraConfiguration: (node) => `
          cluster-announce-hostname localhost
          cluster-preferred-endpoint-type hostname
          cluster-announce-tls-port ${tlsPorts[node]}
          user balancer on >secret -@all ${rights}`
      })
      const ca = yield* tlsProxies(
        servers.primaries.map(({ ports }, node) => ({ from: tlsPorts[node] ?? 0, to: ports["client"] ?? 0 }))
      )
      const balanced = Effect.gen(function* () {
        const moves = yield* movesOf(0, 1, 10)
        assert.deepStrictEqual(yield* dispatchAll(moves), [])
        assert.deepStrictEqual(yield* ownersOf(moves), new Set([moves[0]?.target]))
        const { shards } = yield* ValkeyCluster
        assert.sameMembers(
          (yield* shards).map(({ primary }) => primary),
          tlsPorts.map((port) => `localhost:${port}`)
        )
      })
      yield* Effect.provide(
        balanced,
        layerValkey({
          nodes: [`[::1]:${tlsPorts[0]}`],
          tls: { ca },
          username: "balancer",
          password: Redacted.make("secret"),
          ...quick
        })
      )
    }).pipe(Effect.scoped)
  )
})
