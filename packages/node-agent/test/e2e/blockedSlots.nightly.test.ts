/** One agent with `mode: act` beside a real Valkey Cluster in which slots must not or cannot move. */
import { execFile } from "node:child_process"
import { dirname } from "node:path"
import { promisify } from "node:util"

import { locateCompanion, requireEngine, startValkeyCluster, type ValkeyCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { agentConfig, eventually, run, startAgent } from "./AgentProcess.ts"

const { available } = requireEngine("valkey", "slots that do not move")

const startBeside = Effect.fn(function* ({ primaries }: ValkeyCluster, status = "ok") {
  const [address = ""] = primaries.map(({ ports }) => `127.0.0.1:${ports["client"]}`)
  const more = `backend: { kind: valkey, url: "valkey://${address}" }\nrebalancer: { mode: act, interval: 1h }\n`
  const agent = yield* Effect.promise(() => startAgent(agentConfig("n1", more)))
  const coterie = (...args: ReadonlyArray<string>) => run([...args, "--endpoint", agent.url])
  const until = (path: string, satisfies: (text: string) => boolean) =>
    Effect.promise(() => eventually(() => agent.text(path), satisfies))
  yield* until("/v1/status", (text) => text.includes(`"status":"${status}"`))
  return { address, agent, coterie, until }
})

describe.skipIf(!available)("an agent that moves slots", () => {
  it.live(
    "names a slot that another tool left open until it is closed, and moves a pinned slot, long before its next plan",
    () =>
      Effect.gen(function* () {
        const servers = yield* startValkeyCluster()
        const [a, b] = [0, 1].map((index) => servers.primaries[index] ?? assert.fail("no primary"))
        const { address, coterie, until } = yield* startBeside(servers)
        const target = String(yield* servers.command(b, "CLUSTER", "MYID"))
        yield* servers.command(a, "CLUSTER", "SETSLOT", "7", "MIGRATING", target)
        const status = yield* until("/v1/status", (text) => text.includes('"status":"degraded"'))
        assert.include(status, `valkey-cli --cluster fix ${address}`)
        yield* servers.command(a, "CLUSTER", "SETSLOT", "7", "STABLE")
        yield* until("/v1/status", (text) => text.includes('"status":"ok"'))

        // Slot 3300.
        yield* servers.command(a, "SET", "b", "kept")
        const pinned = yield* Effect.promise(() => coterie("pin", "slot", "b", `127.0.0.1:${b.ports["client"]}`))
        assert.strictEqual(pinned.code, 0, pinned.stderr)
        yield* until("/metrics", (text) => text.includes('outcome="completed"} 1\n'))
        assert.strictEqual(yield* servers.command(b, "GET", "b"), "kept")
      }).pipe(Effect.scoped)
  )

  it.live(
    "gives a new primary no slots without the functions, and without a replica only when the operator allows it",
    () =>
      Effect.gen(function* () {
        const servers = yield* startValkeyCluster({ replicasPerPrimary: 1 })
        const { command, primaries, replicas } = servers
        const [first, , , , , newcomer] = [...primaries, ...replicas]
        const library =
          "#!lua name=shop\nredis.register_function('bump', function(k) return redis.call('incr', k[1]) end)"
        for (const primary of primaries) {
          yield* command(primary, "FUNCTION", "LOAD", library)
          yield* command(primary, "EVAL", "for i=1,40000 do redis.pcall('set','k'..i,1) end", "0")
        }
        // The third shard loses its replica, which comes back as a new server.
        const oldId = String(yield* command(newcomer, "CLUSTER", "MYID"))
        yield* command(newcomer, "CLUSTER", "RESET", "HARD")
        yield* command(newcomer, "FUNCTION", "FLUSH")
        for (const node of [...primaries, ...replicas.slice(0, 2)])
          yield* Effect.exit(command(node, "CLUSTER", "FORGET", oldId))
        yield* command(
          first,
          "CLUSTER",
          "MEET",
          "127.0.0.1",
          String(newcomer.ports["client"]),
          String(newcomer.ports["bus"])
        )
        const { coterie, until } = yield* startBeside(servers, "degraded")

        const status = yield* until("/v1/status", (text) => text.includes("the function library shop"))
        assert.include(status, `while 127.0.0.1:${primaries[2].ports["client"]} has no replica`)
        const lacking = yield* Effect.promise(() => coterie("rebalance", "apply", "--allow-no-replica"))
        assert.include(lacking.stdout, "the function library shop", lacking.stderr)
        assert.strictEqual(yield* command(newcomer, "DBSIZE"), 0)

        const [copy] = /valkey-cli [^"]* REPLACE/.exec(status)
        const PATH = dirname(locateCompanion("valkey", "valkey-cli"))
        yield* Effect.promise(() => promisify(execFile)("/bin/sh", ["-c", copy], { env: { PATH } }))
        const waiting = yield* Effect.promise(() => coterie("rebalance", "apply"))
        assert.notInclude(waiting.stdout, "function library")
        assert.include(waiting.stdout, "CLUSTER REPLICATE", waiting.stderr)
        assert.strictEqual(yield* command(newcomer, "DBSIZE"), 0)

        const allowed = yield* Effect.promise(() => coterie("rebalance", "apply", "--allow-no-replica"))
        assert.strictEqual(allowed.code, 0, allowed.stderr)
        assert.isAbove(Number(yield* command(newcomer, "DBSIZE")), 8000)
      }).pipe(Effect.scoped),
    180_000
  )

  it.live("starts no further job after an undrain, ends the wait for the drain, and warns of nothing", () =>
    Effect.gen(function* () {
      const servers = yield* startValkeyCluster()
      const source = servers.primaries[0] ?? assert.fail("no primary")
      yield* servers.command(source, "EVAL", "for i=1,3000 do redis.pcall('set','k'..i,1) end", "0")
      yield* servers.command(source, "CONFIG", "SET", "rdb-key-save-delay", "20000")
      const { address, agent, coterie, until } = yield* startBeside(servers)
      const jobs = Effect.map(
        servers.command(source, "CLUSTER", "GETSLOTMIGRATIONS"),
        (list) => (list as Array<unknown>).length
      )
      const waiting = coterie("drain", address, "--wait")
      yield* until("/metrics", (text) => text.includes('step="copy"'))
      assert.strictEqual((yield* Effect.promise(() => coterie("undrain", address))).code, 0)
      const begun = yield* jobs
      yield* until("/metrics", (text) => text.includes('outcome="withdrawn"'))
      assert.strictEqual(yield* jobs, begun)
      assert.notInclude(agent.stderr(), "not carried out")
      const { code, stderr } = yield* Effect.promise(() => waiting)
      assert.match(`${code} ${stderr}`, /^6 [^]*the drain ended before .* was empty: .*127\.0\.0\.1/)
    }).pipe(Effect.scoped)
  )

  it.live("names a right that the source's login lacks, and warns once for each failed job, not for each slot", () =>
    Effect.gen(function* () {
      const servers = yield* startValkeyCluster({
        extraConfiguration: () => "primaryuser repl\nprimaryauth pw\nuser repl on >pw +psync +replconf +ping"
      })
      const { address, agent, coterie } = yield* startBeside(servers)
      const dryRun = yield* Effect.promise(() => coterie("drain", address, "--dry-run"))
      assert.include(dryRun.stdout, "the user repl lacks +cluster|syncslots +select +@write ~* on ")
      const { code, stderr, stdout } = yield* Effect.promise(() => coterie("drain", address, "--wait"))
      assert.strictEqual(code, 6)
      assert.include(stdout + stderr, "+cluster|syncslots")
      const warnings = agent
        .stderr()
        .split("\n")
        .filter((line) => line.includes('"level":"warn"') && /slot|shard/.test(line))
        .map((line) => JSON.parse(line))
        .filter(({ code }) => code !== "slots.movesBlocked")
      // Four tries for each of two targets, and then one line for all the slots of the drain.
      assert.deepStrictEqual(
        warnings.map(({ event, moves }) => event ?? moves),
        [...Array.from({ length: 8 }, () => "migration.failed"), 5461]
      )
      // The agent may move slots meanwhile, so 5 would promise too much.
      assert.strictEqual((yield* Effect.promise(() => coterie("rebalance", "apply"))).code, 6)
    }).pipe(Effect.scoped)
  )
})
