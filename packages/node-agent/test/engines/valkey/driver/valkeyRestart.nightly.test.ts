import { MigrationDispatcher, Placement, type PlannedMove, Planner, Rebalancer } from "@coterie/rebalancer"
import { type EngineNode, requireEngine, startValkeyCluster, type ValkeyCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schedule, Stream } from "effect"
import { Redis } from "ioredis"

import { layerValkey, ValkeyCluster as Cluster } from "../../../../src/engines/valkey/driver/valkey.ts"

const addressOf = ({ ports }: EngineNode) => `127.0.0.1:${ports["client"]}`

/** Reads `0-2, 7`. */
const slotsIn = (text: string): ReadonlyArray<number> =>
  text.split(", ").flatMap((range) => {
    const [first = 0, last = first] = range.split("-").map(Number)
    return Array.from({ length: last - first + 1 }, (_, index) => first + index)
  })

/** Restarts a node as operators do: a primary first hands over to a replica. */
const restart = Effect.fn(function* ({ command, primaries, replicas }: ValkeyCluster, node: EngineNode) {
  const shard = (yield* (yield* Cluster).shards).find(({ primary }) => primary === addressOf(node))
  const heir = [...primaries, ...replicas].find((other) => shard?.replicas.includes(addressOf(other)) === true)
  if (heir !== undefined) {
    yield* command(heir, "CLUSTER", "FAILOVER")
    yield* Effect.repeat(command(heir, "ROLE"), {
      schedule: Schedule.spaced("50 millis"),
      until: (role) => String(role).startsWith("master")
    })
  }
  yield* node.restart
})

/** Makes what writes 10,500 keys into some hundred slots of a third of the cluster, more each time. */
const makeFill = Effect.fn(function* (nodes: ReadonlyArray<EngineNode>) {
  const client = new Redis.Cluster(nodes.map((node) => `redis://${addressOf(node)}`))
  yield* Effect.addFinalizer(() => Effect.sync(() => client.disconnect()))
  const tags = Array.from({ length: 300 }, (_, index) => `tag-${index}`)
  const slots = yield* Effect.promise(() => Promise.all(tags.map((tag) => client.cluster("KEYSLOT", tag))))
  let written = 0
  return (third: number) =>
    Effect.promise(async () => {
      const own = tags.filter((_, index) => Math.floor((3 * (slots[index] ?? 0)) / 16_384) === third)
      const names = Array.from({ length: 10_500 }, (_, index) => `{${own[index % own.length]}}${written + index}`)
      written += names.length
      await Promise.all(names.map((name) => client.set(name, "1")))
    })
})

const wantsNoMove = new Set(["balanced", "nothingToMove"])

/** By the keys that the servers count. */
const fullestOverMean = Effect.fn(function* ({ command, primaries, replicas }: ValkeyCluster) {
  const keys = (yield* Effect.forEach([...primaries, ...replicas], (node) => command(node, "DBSIZE"))).map(Number)
  return (Math.max(...keys) * keys.length) / keys.reduce((sum, count) => sum + count)
})

describe.skipIf(!requireEngine("valkey", "moves during a rolling restart").available)("a rolling restart", () => {
  it.live(
    "ends with every slot where the plan wants it, and none moved twice",
    () =>
      Effect.gen(function* () {
        const servers = yield* startValkeyCluster({ replicasPerPrimary: 1 })
        const nodes = [...servers.primaries, ...servers.replicas]
        const balanced = Effect.gen(function* () {
          const placement = yield* Placement
          const dispatcher = yield* MigrationDispatcher
          const { nodes: shards, shards: slots } = yield* placement.read
          const completed: Array<string> = []
          yield* (yield* Cluster).events.pipe(
            Stream.runForEach((event) =>
              Effect.sync(() => event._tag === "MigrationCompleted" && completed.push(event.slots))
            ),
            Effect.forkScoped({ startImmediately: true })
          )
          // While each primary restarts, 100 slots go from one shard to the next.
          const plan = servers.primaries.map((_, round) => {
            const from = round
            const to = (round + 1) % 3
            const own = [...slots.replicas.keys()].filter((slot) => slots.replicas[slot] === from)
            const [source = "", target = ""] = [from, to].map((index) => shards[index]?.id)
            return own
              .slice(100 * round, 100 * (round + 1))
              .map((slot): PlannedMove => ({ shard: slot, group: slot, source, target }))
          })
          for (const [round, node] of servers.primaries.entries()) {
            const moves = plan[round] ?? []
            const [failures] = yield* Effect.all(
              [dispatcher.dispatchAll?.(moves) ?? Effect.die("one by one"), restart(servers, node)],
              { concurrency: "unbounded" }
            )
            assert.deepStrictEqual(failures, [])
          }
          const after = yield* placement.read
          const wrong = plan
            .flat()
            .filter(({ shard, target }) => after.nodes[after.shards.replicas[shard] ?? -1]?.id !== target)
          assert.deepStrictEqual(wrong, [])
          const moved = completed.flatMap(slotsIn)
          assert.strictEqual(moved.length, plan.flat().length)
          assert.strictEqual(new Set(moved).size, moved.length, "a slot moved twice")
        })
        yield* Effect.provide(
          balanced,
          layerValkey({ nodes: nodes.map(addressOf), enableSlotStats: true, window: "300 millis" })
        )
      }).pipe(Effect.scoped),
    120_000
  )

  it.live(
    "leaves the cluster balanced though load comes with every restart, and moves no slot more than twice",
    () =>
      Effect.gen(function* () {
        const servers = yield* startValkeyCluster({ replicasPerPrimary: 1 })
        const nodes = [...servers.primaries, ...servers.replicas]
        const fill = yield* makeFill(nodes)
        yield* Effect.gen(function* () {
          const rebalancer = yield* Rebalancer
          const moved: Array<number> = []
          yield* (yield* Cluster).events.pipe(
            Stream.runForEach((event) =>
              Effect.sync(() => event._tag === "MigrationCompleted" && moved.push(...slotsIn(event.slots)))
            ),
            Effect.forkScoped({ startImmediately: true })
          )
          yield* Effect.forkScoped(rebalancer.run())
          for (const [round, node] of servers.primaries.entries()) {
            // The last third gets no keys, so balance takes some 40 moves at least.
            yield* fill(round % 2)
            yield* restart(servers, node)
          }
          yield* Effect.repeat(Effect.all([rebalancer.sweepOnce, fullestOverMean(servers)]), {
            schedule: Schedule.spaced("200 millis"),
            // Moves start at 1.1, and only beyond the noise that the planner has seen: bursts of writes are much noise.
            until: ([{ action }, fullest]) =>
              action._tag === "Skipped" && wantsNoMove.has(action.reason._tag) && fullest <= 1.2
          })
          const times = [...Map.groupBy(moved, (slot) => slot).values()].map(({ length }) => length)
          assert.isAbove(times.length, 30, "slots had to move")
          assert.isAtMost(Math.max(...times), 2)
        }).pipe(
          Effect.provide(
            Layer.provideMerge(
              Rebalancer.layerPlacement({ interval: "500 millis", maxMovesPending: 10_000 }).pipe(
                Layer.provide(Planner.layer({ movesPerNode: 10_000 }))
              ),
              layerValkey({ nodes: nodes.map(addressOf), enableSlotStats: true, window: "300 millis" })
            )
          )
        )
      }).pipe(Effect.scoped),
    120_000
  )
})
