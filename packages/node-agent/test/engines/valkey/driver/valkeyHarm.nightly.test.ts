/** What a move must never do to a server, on both servers that move slots atomically. */
import { execFile } from "node:child_process"
import { dirname } from "node:path"
import process from "node:process"
import { promisify } from "node:util"

import { Placement, type PlannedMove, planShards } from "@coterie/rebalancer"
import {
  type EngineNode,
  locateCompanion,
  requireEngine,
  startRedis8Cluster,
  startValkeyCluster,
  type ValkeyCluster as Servers
} from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Redacted, Stream } from "effect"

import {
  layerValkey,
  SlotMover,
  ValkeyCluster,
  type ValkeyOptions
} from "../../../../src/engines/valkey/driver/valkey.ts"
import { dispatchAll, quick, seeds } from "./servers.ts"

const kinds = [
  { name: "Valkey", engine: "valkey", cli: "valkey-cli", start: startValkeyCluster },
  { name: "Redis 8", engine: "redis8", cli: "redis-cli", start: startRedis8Cluster }
] as const

const addressOf = ({ ports }: EngineNode) => `127.0.0.1:${ports["client"]}`

const idOf = (node: EngineNode) =>
  Effect.flatMap(ValkeyCluster, ({ shards }) =>
    Effect.map(shards, (all) => all.find(({ primary }) => primary === addressOf(node))?.id ?? "")
  )

/** The servers a, b and c in the order of their slots, and what tests do with them. */
const named = ({ command, primaries }: Servers) => {
  const [a, b, c] = [0, 1, 2].map((index) => primaries[index] ?? assert.fail("no primary"))
  return {
    a,
    b,
    c,
    /** Of `count` names, writes those that belong to the node. */
    fill: (node: EngineNode, count: number, bytes: number) =>
      command(
        node,
        "EVAL",
        `local v=string.rep('x',${bytes}) for i=1,${count} do redis.pcall('set','k'..i,v) end`,
        "0"
      ),
    field: (node: EngineNode, name: string) =>
      Effect.map(command(node, "INFO"), (info) => Number(new RegExp(`^${name}:(.*)`, "m").exec(String(info))?.[1])),
    /** The first slots of a, as moves to the node. */
    movesTo: Effect.fn(function* (node: EngineNode, count: number, first = 0) {
      const source = yield* idOf(a)
      const target = yield* idOf(node)
      return Array.from({ length: count }, (_, index): PlannedMove => ({
        shard: first + index,
        group: first + index,
        source,
        target
      }))
    })
  }
}

const over = (servers: Servers, options: Partial<(typeof ValkeyOptions)["~type.make.in"]> = {}) =>
  Effect.provide(layerValkey({ nodes: seeds(servers), ...quick, ...options }))

const limited = (policy: string) => ({
  extraConfiguration: () => `maxmemory 24mb\nmaxmemory-policy ${policy}\nappendonly no`
})

for (const { cli, engine, name, start } of kinds) {
  describe.skipIf(!requireEngine(engine, `slots that move on ${name}`).available)(`on ${name}`, () => {
    it.live.each(["allkeys-lru", "noeviction"])("fills a target with %s only up to its reserve", (policy) =>
      Effect.gen(function* () {
        const servers = yield* start(limited(policy))
        const { a, b, c, field, fill, movesTo } = named(servers)
        yield* fill(a, 3000, 14_000)
        yield* fill(b, 2400, 14_000)
        yield* Effect.gen(function* () {
          const refusal = yield* (yield* SlotMover).drainRefusal(new Set([yield* idOf(a), yield* idOf(c)]))
          assert.match(refusal ?? "", /\(\d+ bytes\) are missing/)
          const failures = yield* dispatchAll(yield* movesTo(b, 5461))
          assert.include(failures[0]?.detail, `${addressOf(b)} has no room`)
          assert.isAbove(5461 - failures.length, 1000, "what fits has moved")
        }).pipe(over(servers))
        assert.strictEqual(yield* field(b, "evicted_keys"), 0)
        assert.isBelow(yield* field(b, "used_memory"), 0.95 * 24 * 2 ** 20)
      }).pipe(Effect.scoped)
    )

    it.live("moves slots into a full cache once evictions are accepted", () =>
      Effect.gen(function* () {
        const servers = yield* start(limited("allkeys-lru"))
        const { a, b, fill, movesTo } = named(servers)
        yield* fill(a, 3000, 14_000)
        yield* fill(b, 4200, 14_000)
        const move = Effect.flatMap(movesTo(b, 2000), dispatchAll)
        const [refused] = yield* move.pipe(over(servers))
        assert.include(refused?.detail, "acceptEvictions")
        assert.deepStrictEqual(yield* move.pipe(over(servers, { acceptEvictions: true })), [])
      }).pipe(Effect.scoped)
    )

    it.live("counts memory as a load, starts no job that is no longer wanted, and empties a primary", () =>
      Effect.gen(function* () {
        const servers = yield* start()
        const { a, b, fill, movesTo } = named(servers)
        yield* fill(a, 3000, 14_000)
        yield* Effect.gen(function* () {
          const { dimensions, shards } = yield* (yield* Placement).read
          const memory = shards.load.filter((_, index) => dimensions[index % dimensions.length] === "memory")
          assert.approximately(
            memory.subarray(0, 5461).reduce((sum, bytes) => sum + bytes),
            15e6,
            2e6
          )

          let asked = 0
          const onlyTheFirstJob = Effect.sync(() => {
            asked += 1
            return () => asked === 1
          })
          const mover = yield* SlotMover
          const failures = yield* mover.move(yield* movesTo(b, 3000), onlyTheFirstJob)
          assert.lengthOf(failures, 2000)
          assert.isTrue(failures.every(({ isWithdrawn }) => isWithdrawn === true))
          assert.isUndefined(yield* mover.problem)

          // On Redis a shard goes by its lowest node id, so the target's id changes when this source joins it.
          const [source, target] = (yield* (yield* ValkeyCluster).shards).toSorted((one, other) =>
            one.id < other.id ? -1 : 1
          )
          const all = source.ranges.flatMap(({ first, last }) =>
            Array.from({ length: last - first + 1 }, (_, index) => first + index)
          )
          const left = yield* dispatchAll(
            all.map((slot) => ({ shard: slot, group: slot, source: source.id, target: target.id }))
          )
          assert.isUndefined(left[0]?.detail)
        }).pipe(over(servers, { backpressureCpu: 1 }))
      }).pipe(Effect.scoped)
    )

    it.live("starts no job while the target's processor is busy", () =>
      Effect.gen(function* () {
        const servers = yield* start()
        const { b, movesTo } = named(servers)
        const load = yield* Effect.forkChild(Effect.forever(servers.command(b, "EVAL", "for i=1,2e6 do end", "0")))
        yield* Effect.gen(function* () {
          const first = yield* Effect.forkChild(Stream.runHead((yield* ValkeyCluster).events), {
            startImmediately: true
          })
          const moving = yield* Effect.forkChild(Effect.flatMap(movesTo(b, 10), dispatchAll))
          assert.include(JSON.stringify(yield* Fiber.join(first)), "its processor is more than 5 % busy")
          yield* Fiber.interrupt(load)
          assert.deepStrictEqual(yield* Fiber.join(moving), [])
        }).pipe(over(servers, { backpressureCpu: 0.05 }))
      }).pipe(Effect.scoped)
    )

    it.live("gives up after four failures, names the missing right, and goes on once it is granted", () =>
      Effect.gen(function* () {
        const watching =
          "+info +config|get +config|set +cluster|shards +cluster|nodes +cluster|info +cluster|slot-stats"
        const [rights, lacking, user] =
          engine === "valkey"
            ? [
                `${watching} +cluster|getslotmigrations +cluster|migrateslots`,
                "+cluster|syncslots +@write +select ~*",
                "repl"
              ]
            : [watching, "+cluster|migration", "coterie"]
        const servers = yield* start({
          extraConfiguration: () =>
            `masteruser repl\nmasterauth pw\nuser repl on >pw +psync +replconf +ping\nuser coterie on >pw -@all ${rights}`
        })
        const { a, b, fill, movesTo } = named(servers)
        yield* fill(a, 3000, 10)
        yield* Effect.gen(function* () {
          const mover = yield* SlotMover
          let failed = 0
          yield* Stream.runForEach((yield* ValkeyCluster).events, ({ _tag }) =>
            Effect.sync(() => void (failed += Number(_tag === "MigrationFailed")))
          ).pipe(Effect.forkChild({ startImmediately: true }))
          const moves = yield* movesTo(b, 100)
          assert.lengthOf(yield* dispatchAll(moves), 100)
          assert.lengthOf(yield* dispatchAll(moves), 100)
          assert.strictEqual(failed, 4)
          const problem = yield* mover.problem
          assert.include(problem?.sentence, lacking)
          assert.isTrue(problem?.isStuck)

          for (const node of servers.primaries)
            yield* servers.command(node, "ACL", "SETUSER", user, ...lacking.split(" "))
          yield* mover.forgetFailures
          assert.deepStrictEqual(yield* dispatchAll(moves), [])
          assert.isUndefined(yield* mover.problem)

          for (const right of ["info", "cluster|shards", "cluster|slot-stats"]) {
            yield* servers.command(b, "ACL", "SETUSER", "coterie", `-${right}`)
            const { message } = yield* Effect.flip((yield* Placement).read)
            assert.include(message, `${addressOf(b)} refuses`)
            assert.include(message, `grant Coterie's user +${right} on every server`)
            yield* servers.command(b, "ACL", "SETUSER", "coterie", `+${right}`)
          }
        }).pipe(over(servers, { username: "coterie", password: Redacted.make("pw") }))
      }).pipe(Effect.scoped)
    )

    it.live("prints lines that warn of lost writes, wait for their slots, and stop at the first error", () =>
      Effect.gen(function* () {
        const servers = yield* start({ nodeTimeout: "15 seconds" })
        const { a, b, c, fill, movesTo } = named(servers)
        yield* fill(a, 3000, 10)
        yield* servers.command(a, "CONFIG", "SET", "rdb-key-save-delay", "2000")
        const env = { PATH: `${dirname(locateCompanion(engine, cli) ?? "")}:${process.env["PATH"]}` }
        const run = (lines: ReadonlyArray<string>) =>
          Effect.promise(() =>
            promisify(execFile)("sh", ["-c", lines.join("\n")], { env }).then(
              () => true,
              () => false
            )
          )
        yield* Effect.gen(function* () {
          const cluster = yield* ValkeyCluster
          const slotsOf = (node: EngineNode) =>
            Effect.map(
              servers.command(node, "CLUSTER", "SLOT-STATS", "SLOTSRANGE", "0", "5460"),
              (listed) => (listed as Array<unknown>).length
            )
          assert.include(yield* cluster.obstacle, "could lose writes")
          const lines = yield* cluster.commands([...(yield* movesTo(b, 1000)), ...(yield* movesTo(c, 1000, 1000))])
          assert.match(lines[0] ?? "", /^# WARNING: .* could lose writes/)
          assert.isTrue(yield* run(lines))
          assert.deepStrictEqual([yield* slotsOf(b), yield* slotsOf(c)], [1000, 1000])

          // The first line's slots have moved already.
          const again = yield* cluster.commands([...(yield* movesTo(b, 1000)), ...(yield* movesTo(c, 10, 2000))])
          assert.isFalse(yield* run(again))
          assert.strictEqual(yield* slotsOf(c), 1000)

          yield* servers.command(
            a,
            "CLUSTER",
            "SETSLOT",
            "5000",
            "MIGRATING",
            String(yield* servers.command(b, "CLUSTER", "MYID"))
          )
          const open = yield* (yield* SlotMover).openSlots
          assert.include(open, `${cli} --cluster fix ${addressOf(a)}`)
        }).pipe(over(servers))
      }).pipe(Effect.scoped)
    )
  })
}

describe.skipIf(!requireEngine("valkey", "a huge key").available)("Valkey, which counts no memory by slot", () => {
  it.live("moves a huge key once for balance, again only for a drain, and frees its slots once it is gone", () =>
    Effect.gen(function* () {
      const servers = yield* startValkeyCluster()
      const { a, b, fill, movesTo } = named(servers)
      for (const node of servers.primaries) yield* fill(node, 30_000, 10)
      // Slot 3300.
      yield* servers.command(a, "SETRANGE", "b", "60000000", "x")
      yield* Effect.gen(function* () {
        const { read } = yield* Placement
        const largeKeySlots = (yield* SlotMover).largeKeySlots
        const settings = { maxMoves: 16_384, movesPerNode: 16_384 }
        assert.deepStrictEqual(yield* dispatchAll(yield* movesTo(b, 1000, 3000)), [])
        assert.deepStrictEqual(yield* largeKeySlots, [{ first: 3000, last: 3999 }])
        const snapshot = yield* read
        assert.deepStrictEqual(planShards(snapshot, settings).moves.length, 0)

        const holder = yield* idOf(b)
        const nodes = snapshot.nodes.map((node) =>
          node.id === holder ? Object.assign({}, node, { condition: "draining" }) : node
        )
        assert.isTrue(planShards({ ...snapshot, nodes }, settings).moves.some(({ shard }) => shard === 3300))

        yield* servers.command(b, "DEL", "b")
        yield* Effect.repeat(read, { until: ({ pins }) => pins.length === 0 })
      }).pipe(over(servers, { backpressureCpu: 1 }))
    }).pipe(Effect.scoped)
  )
})

describe.skipIf(!requireEngine("redis8", "Redis's memory by slot").available)(
  "Redis 8 that counts memory by slot",
  () => {
    it.live("tells a slot of one large key from slots of small ones, and keeps counting", () =>
      Effect.gen(function* () {
        const servers = yield* startRedis8Cluster({
          extraConfiguration: () => "cluster-slot-stats-enabled mem"
        })
        const { a, fill } = named(servers)
        yield* fill(a, 3000, 10)
        // Slot 3300.
        yield* servers.command(a, "SETRANGE", "b", "12000000", "x")
        const { dimensions, shards } = yield* Effect.flatMap(Placement, ({ read }) => read).pipe(over(servers))
        assert.isAbove(shards.load[3300 * dimensions.length + dimensions.indexOf("memory")] ?? 0, 12e6)
      }).pipe(Effect.scoped)
    )
  }
)
