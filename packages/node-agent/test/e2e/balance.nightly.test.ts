/** One agent beside a real Valkey Cluster whose load sits on one node. */
import { type EngineNode, requireEngine, startValkeyCluster, type ValkeyCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Option, Schedule } from "effect"
import { Cluster } from "ioredis"

import { NodeDrainReport } from "../../src/features/drain/responses.ts"
import { BalanceReport } from "../../src/features/rebalancer/responses.ts"
import { StatusReport } from "../builtIn.ts"
import { agentConfig, run, startAgent } from "./AgentProcess.ts"

const { available } = requireEngine("valkey", "the agent beside a Valkey Cluster")

/** A client of the cluster as applications have it. */
const clientOf = ({ primaries }: ValkeyCluster) =>
  Effect.acquireRelease(
    Effect.sync(() => new Cluster(primaries.map(({ ports }) => `redis://127.0.0.1:${ports["client"]}`))),
    (client) => Effect.sync(() => client.disconnect())
  )

/** Names with their slots, in the order of these. */
const namesBySlot = (client: Cluster) =>
  Effect.promise(async () => {
    const names = Array.from({ length: 2000 }, (_, index) => `key-${index}`)
    const slots = await Promise.all(names.map((name) => client.cluster("KEYSLOT", name)))
    return names
      .map((name, index) => ({ name, slot: slots[index] ?? 0 }))
      .toSorted((one, other) => one.slot - other.slot)
  })

/** Writes without end to some forty slots of the first primary, all equally busy. */
const loadFirstPrimary = Effect.fn(function* (servers: ValkeyCluster) {
  const client = yield* clientOf(servers)
  const hot = (yield* namesBySlot(client)).filter(({ slot }) => slot < 400).map(({ name }) => name)
  yield* Effect.promise(() => {
    // The first command after a rest takes fifteen times as long as the others, so the slots take turns at being first.
    hot.push(...hot.splice(0, 1))
    return Promise.all(hot.map((name) => client.incr(name)))
  }).pipe(
    // Without a rest it would take a core for itself.
    Effect.andThen(Effect.sleep("5 millis")),
    Effect.forever,
    Effect.forkScoped
  )
})

/** Has a node take minutes to hand over its last slot, until it is released. */
const holdUp = Effect.fn(function* (servers: ValkeyCluster, node: EngineNode) {
  const command = (name: string, ...words: ReadonlyArray<string>) => servers.command(node, name, ...words)
  const isOwned = ({ slot }: { readonly slot: number }) =>
    Effect.map(
      command("CLUSTER", "SLOT-STATS", "SLOTSRANGE", String(slot), String(slot)),
      (found) => Array.isArray(found) && found.length > 0
    )
  // The last primary has the slots from 10923 on.
  const client = yield* clientOf(servers)
  const names = (yield* namesBySlot(client)).filter(({ slot }) => slot < 10_923)
  const last = yield* Effect.findFirst(names.toReversed(), isOwned)
  const name = Option.getOrThrow(last).name
  const keys = Array.from({ length: 500 }, (_, index) => `{${name}}${index}`)
  yield* Effect.promise(() => Promise.all(keys.map((key) => client.set(key, "1"))))
  yield* command("CONFIG", "SET", "rdb-key-save-delay", "200000")
  return {
    release: Effect.andThen(
      command("CONFIG", "SET", "rdb-key-save-delay", "0"),
      // It fails when the last slot is not on its way yet.
      Effect.exit(command("CLUSTER", "CANCELSLOTMIGRATIONS"))
    )
  }
})

const cpuOf = ({ balance }: BalanceReport) =>
  balance.find(({ load }) => load === "cpu") ?? assert.fail("the plan has no cpu")

describe.skipIf(!available)("an agent beside a Valkey Cluster", () => {
  it.live(
    "plans, explains and moves the slots that keep one node busy, and empties a drained one",
    () =>
      Effect.gen(function* () {
        const servers = yield* startValkeyCluster()
        const addresses = servers.primaries.map(({ ports }) => `127.0.0.1:${ports["client"]}`)
        const [hot = ""] = addresses
        yield* loadFirstPrimary(servers)
        const agent = yield* Effect.promise(() =>
          startAgent(
            agentConfig(
              "n1",
              `
backend: { kind: valkey, url: "valkey://${hot}" }
rebalancer: { enableSlotStats: true }
`
            )
          )
        )
        const coterie = (...args: ReadonlyArray<string>) =>
          Effect.promise(() => run([...args, "--endpoint", agent.url]))

        const showPlan = Effect.map(coterie("rebalance", "--json"), ({ code, stderr, stdout }) => {
          assert.strictEqual(code, 0, stderr)
          return BalanceReport.make(JSON.parse(stdout) as BalanceReport)
        })
        // A server that is preempted in a command charges the wait to that slot. Further readings average it out.
        const planWithCpuBelow = (when: "before" | "after", most: number) =>
          Effect.repeat(showPlan, { until: (plan) => cpuOf(plan)[when] < most, times: 6 }).pipe(
            Effect.tap((plan) => Effect.sync(() => assert.isBelow(cpuOf(plan)[when], most, plan.hot.join())))
          )

        const plan = yield* planWithCpuBelow("after", 1.2)
        assert.isAbove(cpuOf(plan).before, 2, "one of three nodes does nearly everything")
        assert.isTrue(plan.moves.every(({ from }) => from === hot))
        assert.strictEqual(plan.mode, "advise")

        const more = yield* coterie("rebalance", "--if", "add 2 nodes")
        assert.include(more.stdout, "new-1", more.stderr)
        const wrong = yield* coterie("rebalance", "--if", "add many")
        assert.deepStrictEqual([wrong.code, wrong.stdout], [2, ""])
        assert.include(wrong.stderr, "add 2 nodes")

        const node = yield* coterie("why", "node", hot)
        assert.include(node.stdout, `${hot} is active`, node.stderr)
        const slot = yield* coterie("why", "shard", "5")
        assert.include(slot.stdout, `${hot} owns slot 5`, slot.stderr)

        const applied = yield* coterie("rebalance", "apply")
        assert.strictEqual(applied.code, 0, applied.stderr)
        const [, moved] = /^(\d+) of \1 slots moved$/m.exec(applied.stdout) ?? assert.fail(applied.stdout)
        const metrics = yield* Effect.promise(() => agent.text("/metrics"))
        assert.include(metrics, `coterie_rebalancer_moves_total{kind="replica",outcome="completed"} ${moved}\n`)
        assert.include(metrics, "coterie_rebalancer_pending_moves 0\n")
        assert.match(metrics, /^coterie_rebalancer_plan_seconds_count [1-9]/m)
        yield* planWithCpuBelow("before", 1.5)

        const { rebalancer, status } = yield* Effect.promise(() => agent.read(StatusReport, "/v1/status"))
        assert.deepStrictEqual([status, rebalancer?.mode], ["ok", "advise"])

        const drained = yield* coterie("drain", hot)
        assert.match(drained.stdout, /still there: \d+ slots\nrebalancer.mode is advise: coterie rebalance apply/)
        const emptied = yield* coterie("rebalance", "apply")
        assert.strictEqual(emptied.code, 0, emptied.stderr)
        const empty = yield* coterie("drain", hot, "--wait", "--json")
        assert.deepInclude(JSON.parse(empty.stdout), { decided: true, holds: [] })
      }),
    300_000
  )

  it.live(
    "moves slots by itself with mode act, and empties a drained node in a pause too, saying how long that takes",
    () =>
      Effect.gen(function* () {
        const servers = yield* startValkeyCluster()
        const [hot = "", other = ""] = servers.primaries.map(({ ports }) => `127.0.0.1:${ports["client"]}`)
        yield* loadFirstPrimary(servers)
        const agent = yield* Effect.promise(() =>
          startAgent(
            agentConfig(
              "n1",
              `
backend: { kind: valkey, url: "valkey://${hot}" }
rebalancer: { mode: act, interval: 1s }
`
            )
          )
        )
        const metrics = (name: string) =>
          Effect.promise(async () =>
            (await agent.text("/metrics")).split("\n").filter((line) => line.startsWith(`coterie_${name}`))
          )
        const until = (name: string, value: RegExp) =>
          Effect.repeat(metrics(name), {
            schedule: Schedule.spaced("100 millis"),
            until: (lines) => lines.some((line) => value.test(line))
          })
        yield* until('rebalancer_moves_total{kind="replica",outcome="completed"}', / [1-9]\d*$/)
        yield* until('rebalancer_max_over_fair{dim="cpu"}', / (1|1\.[0-4]\d*)$/)

        const coterie = (...args: ReadonlyArray<string>) =>
          Effect.promise(() => run([...args, "--endpoint", agent.url]))
        assert.strictEqual((yield* coterie("pause")).code, 0)
        const { release } = yield* holdUp(servers, servers.primaries[1] ?? assert.fail("one primary"))
        const waited = yield* Effect.forkChild(coterie("drain", other, "--wait"))
        const look = Effect.promise(() => agent.read(NodeDrainReport, `/v1/members/${other}/drain`))
        const { etaMs, holds } = yield* Effect.repeat(look, {
          schedule: Schedule.spaced("50 millis"),
          until: (report) => report.etaMs !== undefined
        })
        yield* release
        assert.isAbove(etaMs ?? 0, 0)
        assert.isAbove(holds[0]?.count ?? 0, 0)
        const { code, stderr, stdout } = yield* Fiber.join(waited)
        assert.strictEqual(code, 0, stderr)
        assert.include(stdout, "nothing is left there")
        yield* until(`drain_remaining{node="${other}",kind="slots"}`, / 0$/)
        yield* until(`drain_eta_seconds{node="${other}"}`, / 0$/)
        assert.strictEqual((yield* coterie("undrain", other)).code, 0)
        yield* Effect.repeat(metrics("drain_"), {
          schedule: Schedule.spaced("50 millis"),
          until: (lines) => lines.length === 0
        })
      }),
    300_000
  )
})
