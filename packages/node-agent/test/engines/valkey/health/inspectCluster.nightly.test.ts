/**
 * One real cluster of each make goes through one fault after another. Where a finding has a command, that command is
 * the repair.
 */
import { execFile } from "node:child_process"
import { mkdirSync, rmdirSync, rmSync } from "node:fs"
import { connect } from "node:net"
import { delimiter, dirname, join } from "node:path"
import { promisify } from "node:util"

import type { Finding } from "@coterie/election"
import {
  type EngineNode,
  locateCompanion,
  requireEngine,
  startRedis8Cluster,
  startRedisCluster,
  startValkeyCluster
} from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer, Redacted } from "effect"

import { diagnose } from "../../../../src/engines/core/diagnose.ts"
import { okToStop } from "../../../../src/engines/core/okToStop.ts"
import {
  clusterReading,
  inspectCluster,
  layerValkey,
  ValkeySurvey
} from "../../../../src/engines/valkey/driver/valkey.ts"
import { rearrange } from "../../../../src/engines/valkey/health/core/rearrange.ts"

const makes = [
  { engine: "valkey" as const, client: "valkey-cli", start: startValkeyCluster },
  { engine: "redis" as const, client: "redis-cli", start: startRedisCluster }
].map((make) => Object.assign(make, requireEngine(make.engine, `the diagnosis of ${make.engine}`)))

const redis8 = {
  engine: "redis8" as const,
  client: "redis-cli",
  start: startRedis8Cluster,
  ...requireEngine("redis8", "the diagnosis of Redis 8")
}

const rights = "-@all +info +config|get +cluster|shards +cluster|nodes +cluster|info"

const nameOf = ({ ports }: EngineNode) => `127.0.0.1:${ports["client"]}`

const isUnowned = ({ code }: Finding) => code === "valkey.unownedSlots"

/** A client that has sent a command, and stays until the scope closes. */
const clientThatSends = ({ ports }: EngineNode, command: string) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const socket = connect(ports["client"], "127.0.0.1").on("error", () => {})
      socket.write(`${command}\r\n`)
      return socket
    }),
    (socket) => Effect.sync(() => socket.destroy())
  )

/** A first contact with a server that takes no more clients has its words, not those of the broken socket. */
const refusalAt = Effect.fn(function* (server: EngineNode) {
  const parts = yield* Layer.build(layerValkey({ nodes: [nameOf(server)] }))
  const { detail } = yield* Effect.flip(Context.get(parts, ValkeySurvey).take(Duration.seconds(5)))
  assert.include(detail, "max number of clients")
})

const open = Effect.fn(function* (make: (typeof makes)[number] | typeof redis8, countsKeys: boolean = false) {
  const cluster = yield* make.start({
    replicasPerPrimary: 1,
    nodeTimeout: "3 seconds",
    extraConfiguration: () =>
      `user coterie on >secret ${rights}${countsKeys ? " +cluster|slot-stats" : ""}\nbusy-reply-threshold 50`
  })
  const options = {
    nodes: [nameOf(cluster.primaries[0])],
    username: "coterie",
    password: Redacted.make("secret")
  }
  const surveys = Context.get(yield* Layer.build(layerValkey(options)), ValkeySurvey)
  const read = Effect.map(inspectCluster(surveys, Duration.seconds(5), countsKeys), clusterReading)
  const faults = Effect.map(read, (reading) =>
    diagnose(reading, { rearrange }).findings.filter(({ level }) => level !== "note")
  )
  const until = Effect.fn(function* (what: string, holds: (found: Effect.Success<typeof faults>) => boolean) {
    for (let tries = 0; ; tries += 1) {
      const found = yield* faults
      if (holds(found)) return found
      if (tries === 60) assert.fail(`expected ${what}, found ${JSON.stringify(found, undefined, 1)}`)
      yield* Effect.sleep("200 millis")
    }
  })
  const finds = (code: string, server: EngineNode, level = "outage") => {
    const matches = (finding: Finding) =>
      finding.code === code && finding.level === level && finding.members.includes(nameOf(server))
    return Effect.map(
      until(code, (found) => found.some(matches)),
      (found) => found.find(matches) ?? assert.fail(code)
    )
  }
  const isWell = until("no problem", (found) => found.length === 0)
  const PATH = [dirname(locateCompanion(make.engine, make.client) ?? ""), process.env["PATH"]].join(delimiter)
  const run = ({ command = "false" }: Pick<Finding, "command">) =>
    Effect.promise(() => promisify(execFile)("/bin/sh", ["-c", command], { env: { PATH } }))
  const mends = (code: string, server: EngineNode, level?: string) =>
    finds(code, server, level).pipe(Effect.flatMap(run), Effect.andThen(isWell))
  return { cluster, read, finds, isWell, mends, run, until }
})

for (const make of makes)
  describe.skipIf(!make.available)(`the diagnosis of a real cluster of ${make.engine}`, () => {
    it.live(
      "names each fault and its server with the documented rights, and no fault after the repair",
      () =>
        Effect.gen(function* () {
          const { cluster, finds, isWell, mends, read, run } = yield* open(make)
          const { command, primaries, replicas } = cluster
          const [a, b, c] = primaries
          const [ofA, ofB, ofC] = replicas
          if (!a || !b || !c || !ofA || !ofB || !ofC) return assert.fail("three shards")
          const set = (server: EngineNode, ...words: Array<string>) => command(server, "CONFIG", "SET", ...words)
          const idOf = (server: EngineNode) => Effect.map(command(server, "CLUSTER", "MYID"), String)
          yield* command(b, "SETRANGE", "c", "4000000", "x")
          yield* isWell

          yield* set(b, "maxmemory", "3mb")
          yield* mends("valkey.outOfMemory", b)

          yield* set(b, "min-replicas-to-write", "2")
          yield* mends("valkey.tooFewReplicas", b)
          const reading = yield* read
          assert.isFalse(okToStop(reading, [nameOf(ofB)]).isOk, "its primary would refuse writes")
          assert.isTrue(okToStop(reading, [nameOf(ofC)]).isOk)
          yield* set(b, "min-replicas-to-write", "0")

          const snapshot = join(cluster.directory, "data", b.id, "dump.rdb")
          rmSync(snapshot, { force: true })
          mkdirSync(snapshot)
          yield* set(b, "save", "3600 1")
          yield* command(b, "BGSAVE")
          yield* finds("valkey.snapshotFailed", b)
          rmdirSync(snapshot)
          yield* command(b, "SAVE")

          yield* command(b, "CLIENT", "PAUSE", "600000", "WRITE")
          yield* Effect.scoped(Effect.andThen(clientThatSends(b, "SET c 1"), mends("valkey.paused", b)))

          yield* Effect.scoped(
            Effect.andThen(clientThatSends(b, 'EVAL "while true do end" 0'), mends("valkey.busy", b))
          )

          // The keys of slot 7365. With most of them on the target, the engine's tool alone may delete the others.
          const keys = ["{c}1", "{c}2", "{c}3"]
          const migrate = (...moved: ReadonlyArray<string>) =>
            command(b, "MIGRATE", ...nameOf(c).split(":"), "", "0", "5000", "REPLACE", "KEYS", ...moved)
          for (const key of keys) yield* command(b, "SET", key, "kept")
          yield* command(c, "CLUSTER", "SETSLOT", "7365", "IMPORTING", yield* idOf(b))
          yield* command(b, "CLUSTER", "SETSLOT", "7365", "MIGRATING", yield* idOf(c))
          yield* migrate(...keys.slice(1))
          for (const [forgetful, other] of [
            [b, c],
            [c, b]
          ]) {
            yield* command(forgetful, "CLUSTER", "SETSLOT", "7365", "STABLE")
            const { remedy, summary } = yield* finds("valkey.openSlots", other, "problem")
            assert.include(summary, `from ${nameOf(b)} to ${nameOf(c)}; only one end knows`)
            yield* run({ command: /tell the other end \((.+?)\)/.exec(remedy)?.[1] })
          }
          const halfMoved = yield* finds("valkey.openSlots", b, "problem")
          assert.isUndefined(halfMoved.command)
          const [first, second] = halfMoved.remedy.split("; then run ")
          assert.include(first, "first MIGRATE their remaining keys")
          yield* migrate("c", ...keys)
          yield* run({ command: second })
          yield* isWell
          assert.strictEqual(yield* command(c, "EXISTS", ...keys), keys.length)

          yield* command(b, "CLUSTER", "DELSLOTS", "6000")
          yield* mends("valkey.unownedSlots", b)

          yield* set(ofA, "masteruser", "coterie", "masterauth", "wrong")
          yield* command(a, "CLIENT", "KILL", "TYPE", "replica")
          assert.include((yield* finds("valkey.replicaNotInSync", ofA, "problem")).remedy, "rejecting authentication")
          yield* set(ofA, "masteruser", "", "masterauth", "")

          yield* set(ofC, "cluster-replica-no-failover", "yes")
          yield* finds("valkey.failoverDisabled", ofC, "problem")
          yield* c.kill
          assert.strictEqual((yield* finds("member.silent", c, "problem")).cause, "refused")
          yield* run(yield* finds("valkey.noFailover", c))
          yield* finds("member.silent", c, "problem")

          yield* command(ofB, "ACL", "SETUSER", "coterie", "-info")
          assert.strictEqual((yield* finds("member.silent", ofB, "problem")).cause, "login")

          // The survey's own connection must go, so that it is refused like a new client.
          yield* Effect.scoped(
            Effect.andThen(
              clientThatSends(b, "CONFIG SET maxclients 1\r\nCLIENT KILL USER coterie"),
              Effect.andThen(finds("valkey.maxClients", b), refusalAt(b))
            )
          )
        }).pipe(Effect.scoped),
      180_000
    )
  })

describe.skipIf(!makes[0].available)("the diagnosis of a real Valkey", () => {
  it.live(
    "finds a replica that announces a wrong address among its primary's followers",
    () =>
      Effect.gen(function* () {
        const { cluster, isWell, run, until } = yield* open(makes[0])
        const [replica] = cluster.replicas
        yield* isWell
        yield* cluster.command(replica, "CONFIG", "SET", "cluster-announce-ip", "127.0.0.99")
        const isFound = ({ summary }: Finding) => summary.includes(`but runs at ${nameOf(replica)}`)
        yield* run((yield* until("its real address", (all) => all.some(isFound))).find(isFound))
        yield* isWell
      }).pipe(Effect.scoped),
    120_000
  )
})

describe.skipIf(!redis8.available)("the diagnosis of a real Redis 8", () => {
  it.live(
    "returns a slot without an owner to the primary that has its keys, which Redis hides from its own tool",
    () =>
      Effect.gen(function* () {
        const { cluster, isWell, run, until } = yield* open(redis8, true)
        const { command, primaries, replicas } = cluster
        const [a, b] = primaries
        yield* command(a, "SET", "b", "stays")
        yield* command(b, "SET", "c", "returns")
        yield* isWell

        for (const server of [b, ...primaries.filter((other) => other !== b), ...replicas])
          yield* Effect.ignore(command(server, "CLUSTER", "DELSLOTS", "7365"))
        assert.strictEqual(yield* command(b, "CLUSTER", "COUNTKEYSINSLOT", "7365"), 0)
        const found = yield* until("a slot without an owner", (all) => all.some(isUnowned))
        const finding = found.find(isUnowned)
        assert.include(finding.command, `-p ${b.ports["client"]} CLUSTER ADDSLOTSRANGE 7365 7365`)

        yield* run(finding)
        yield* isWell
        assert.strictEqual(String(yield* command(b, "GET", "c")), "returns")
      }).pipe(Effect.scoped),
    90_000
  )
})
