/** The features that the guides show, each in whole agents on virtual time, through public exports only. */
// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off missingLayerContext:off
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"

import {
  AgentElection,
  defineFeature,
  EventLog,
  FilePath,
  makeAgent,
  onReload,
  optional,
  Secret,
  Status
} from "@coterie/node-agent/compose"
import { drain } from "@coterie/node-agent/features/drain"
import { Overrides } from "@coterie/node-agent/features/drain/Overrides"
import { fencedDispatcher, rebalancer } from "@coterie/node-agent/features/rebalancer"
import { shards } from "@coterie/node-agent/features/shards"
import { TestCluster } from "@coterie/node-agent/testing"
import { assert, expect, it, onTestFinished, vi } from "@effect/vitest"
import { Clock, Effect, Layer, Redacted, Schema } from "effect"

import { agent as backups } from "../../../../examples/backups/agent.ts"
import { memoryLedger } from "../../../../examples/bank/memoryLedger.ts"
import { Accounts, bank, patiently } from "../../../../examples/bank/service.ts"
import { dispatcher } from "../../../../examples/kv/balance.ts"
import { Cpu } from "../../../../examples/kv/Cpu.ts"
import { Router } from "../../../../examples/kv/Router.ts"
import { service } from "../../../../examples/kv/service.ts"
import { shards as kvShards, Store } from "../../../../examples/kv/Store.ts"

const root = join(import.meta.dirname, "../../../..")
const nodes = ["a", "b", "c"]
const alone = { nodes: ["a"] }

/** In the repository, so that a program there finds the packages. */
const newFile = (name, text) => {
  mkdirSync(join(root, ".cache"), { recursive: true })
  const folder = mkdtempSync(join(root, ".cache/guide-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, name), text, { mode: 0o600 })
  return join(folder, name)
}

/** The agent of an example, or of a page's program with this feature, without the lines that start it. */
const agentIn = async (path, feature = "") => {
  const text = readFileSync(join(root, path), "utf8")
  const programs = path.endsWith(".md") ? text.split(/^```ts\n/m).slice(1) : [text]
  const [, declarations, agent] = /^([^]*?)^(?:const agent = )?(makeAgent\(\[.*\]\))/m.exec(
    programs.find((program) => program.includes(feature))
  )
  return (await import(pathToFileURL(newFile("agent.mts", `${declarations}export default ${agent}`)).href)).default
}

const mine = (start, fields = {}) =>
  defineFeature({ name: "mine", ...fields, layer: (config) => Layer.effectDiscard(start(config)) })

const untilOk = (cluster, node) => cluster.until(Effect.map(cluster.status(node), ({ status }) => status === "ok"))

const succeed = Effect.fnUntraced(function* (cluster, node, line) {
  const { exitCode, stderr, stdout } = yield* cluster.command(node, line)
  assert.strictEqual(exitCode, 0, `${line}: ${stdout}${stderr}`)
  return stdout
})

it("the rolling deploy of the guide loses no backup, and keeps the target", () =>
  TestCluster.run(
    { agent: backups, membership: "heartbeats", config: { backups: { cron: "*/10 * * * * *" } } },
    function* (cluster) {
      const events = []
      const keepEvents = (node) => Effect.map(cluster.events(node), (own) => events.push(...own))
      yield* cluster.leader
      yield* succeed(cluster, "a", "target s3://kept")
      for (const node of nodes) {
        yield* succeed(cluster, node, `drain ${node} --wait`)
        yield* keepEvents(node)
        yield* cluster.install(node, {
          config: { backups: { cron: "*/10 * * * * *" }, node: { tags: { release: "2" } } }
        })
        yield* cluster.restart(node)
        yield* cluster.advance("10 seconds")
        yield* succeed(cluster, node, `undrain ${node}`)
        yield* untilOk(cluster, node)
      }
      yield* Effect.forEach(nodes, keepEvents)
      const ticks = events
        .filter(({ reason }) => reason === "backed up to s3://kept")
        .map(({ at }) => Math.floor(Date.parse(at) / 10_000))
        .toSorted((one, other) => one - other)
      expect(ticks.length).toBeGreaterThan(2)
      expect(ticks).toEqual(ticks.map((_, index) => ticks[0] + index))
      expect(yield* succeed(cluster, "a", "jobs")).toMatch(/backup .* succeeded/)
      expect((yield* succeed(cluster, "a", "members --json")).match(/"release": "2"/g)).toHaveLength(3)
    }
  ))

it("the greeter has a key, a command and a line in the status", async () =>
  TestCluster.run(
    { agent: await agentIn("examples/custom-agent.ts"), config: { greeter: { word: "Ahoy" } }, ...alone },
    function* (cluster) {
      yield* cluster.leader
      expect(yield* succeed(cluster, "a", "greet Ann")).toBe("Ahoy, Ann, from a, which leads")
      expect(yield* cluster.status("a")).toMatchObject({ greetings: 1 })
    }
  ))

it("work in whileLeading follows the leader, and Overrides tells every agent of a drain", () => {
  const working = new Set()
  const work = ({ node }) =>
    AgentElection.use((agents) =>
      agents.whileLeading(
        Effect.sync(() => working.add(node.id)).pipe(
          Effect.andThen(Effect.never),
          Effect.ensuring(Effect.sync(() => working.delete(node.id)))
        )
      )
    )
  return TestCluster.run({ agent: makeAgent([drain, mine(work)]) }, function* (cluster) {
    const leader = yield* cluster.leader
    yield* cluster.until(Effect.sync(() => working.has(leader)))
    yield* succeed(cluster, "c", `drain ${leader}`)
    yield* cluster.until(Effect.sync(() => working.size === 1 && !working.has(leader)))
    for (const node of nodes) {
      const draining = cluster.run(
        node,
        Overrides.use(({ drainingNodes }) => drainingNodes)
      )
      expect(yield* draining).toEqual(new Set([leader]))
    }
  })
})

it("findings are read every 3 s and for each status, and a problem that lasts is an event", () => {
  const times = []
  const read = Effect.map(Clock.currentTimeMillis, (now) => (times.push(now), { problems: ["it is broken"] }))
  const agent = makeAgent([mine(() => Status.use((status) => status.reportProblems("mine", { read })))])
  return TestCluster.run({ agent, ...alone }, function* (cluster) {
    expect(yield* cluster.events("a")).not.toContainEqual(expect.objectContaining({ notice: "TroubleBegan" }))
    yield* cluster.advance("7 seconds")
    expect(times.map((time) => time - times[0])).toEqual([0, 3000, 6000])
    expect(yield* cluster.events("a")).toContainEqual(expect.objectContaining({ reason: "it is broken" }))
    yield* cluster.status("a")
    expect(times).toHaveLength(4)
  })
})

it("a reload brings a secret from its file, and a feature records its own event", () => {
  const Rotated = Schema.TaggedStruct("Rotated", { id: Schema.Int, at: Schema.String, length: Schema.Int })
  const start = Effect.fnUntraced(function* () {
    const { record } = yield* EventLog
    yield* onReload(({ hook }) => Effect.succeed(record({ _tag: "Rotated", length: Redacted.value(hook.key).length })))
  })
  const hook = mine(start, {
    config: { hook: { key: optional(Secret, "The key."), key_file: optional(FilePath, "Its file.") } },
    reloadable: ["hook"],
    events: async () => [{ schema: Rotated, describe: ({ length }) => [`a key of ${length} letters`] }]
  })
  const config = { hook: { key_file: newFile("key", "rotated") } }
  return TestCluster.run({ agent: makeAgent([hook]), ...alone }, function* (cluster) {
    yield* cluster.install("a", { config })
    expect(yield* succeed(cluster, "a", "reload")).not.toContain("rotated")
    expect(yield* succeed(cluster, "a", "events")).toContain("a key of 7 letters")
  })
})

it("a drain waits for the workload of a feature", async () =>
  TestCluster.run(
    { agent: await agentIn("docs/reference/features.md", "Workloads.use"), nodes: ["n1", "n2"] },
    function* (cluster) {
      yield* cluster.leader
      yield* succeed(cluster, "n1", "drain n1")
      const { body } = yield* cluster.request("n1", "GET /v1/members/n1/drain")
      expect(body).toMatchObject({ holds: expect.arrayContaining([{ kind: "job", name: "nightly-report" }]) })
    }
  ))

it("an agent moves the leader of the engine ledger", async () =>
  TestCluster.run(
    {
      agent: await agentIn("docs/developers/custom-engine.md", "ledgerFeature"),
      config: { backend: { kind: "ledger", group: "accounts" } },
      ...alone
    },
    function* (cluster) {
      yield* cluster.leader
      expect(yield* cluster.request("a", "POST /v1/groups/accounts/transfer", { to: "b" })).toMatchObject({
        status: 202
      })
      yield* cluster.advance("3 seconds")
      expect(yield* succeed(cluster, "a", "groups")).toMatch(/accounts +b /)
    }
  ))

it("an agent reports the rule of the engine shelf", async () => {
  const members = { a: "127.0.0.1:1", b: "127.0.0.1:2" }
  using fetched = vi
    .spyOn(globalThis, "fetch")
    .mockImplementation(async (url) =>
      Response.json(url === `http://${members.a}` ? { shelf: "a", members } : { shelf: "b", members: { b: members.b } })
    )
  const agent = await agentIn("examples/custom-engine.ts")
  const config = { backend: { kind: "shelf", url: `shelf://${members.a}` } }
  await TestCluster.run({ agent, config, ...alone }, function* (cluster) {
    yield* cluster.until(
      Effect.map(cluster.status("a"), ({ problems }) => problems.join().includes("b does not list a"))
    )
  })
  expect(fetched).toHaveBeenCalledWith(`http://${members.b}`, expect.anything())
})

it.effect("the bank's entities keep their state through a drain and a crash of agents", () =>
  Effect.gen(function* () {
    const ledger = yield* Layer.build(memoryLedger)
    const feature = defineFeature({
      name: "bank",
      layer: () => Layer.orDie(Layer.provide(bank, Layer.succeedContext(ledger)))
    })
    const cluster = yield* TestCluster.make({ agent: makeAgent([drain, feature, shards]) })
    const ann = Accounts.client("ann", patiently)
    yield* cluster.run("a", ann.Deposit({ id: "d1", amount: 100 }))
    yield* succeed(cluster, "a", "drain b --wait")
    yield* cluster.crash("a")
    assert.strictEqual(yield* cluster.run("b", ann.Balance()), 100)
  })
)

it.effect("the rebalancer moves the shards of kv off a drained agent", () =>
  Effect.gen(function* () {
    const store = yield* Store
    const kv = defineFeature({
      name: "kv",
      layer: () =>
        fencedDispatcher(dispatcher).pipe(
          Layer.provideMerge(Layer.orDie(service("10 seconds"))),
          Layer.provide([Layer.succeed(Store, store), Cpu.layerIdle])
        )
    })
    const config = { rebalancer: { enabled: true, mode: "act", interval: "2s" } } as const
    const cluster = yield* TestCluster.make({ agent: makeAgent([drain, kv, rebalancer]), config })
    const owners = () => [...new Set(kvShards.map(store.ownerOf))].toSorted().join()
    yield* cluster.until(Effect.sync(() => owners() === "a,b,c"))
    yield* cluster.run(
      "a",
      Router.use(({ put }) => put("key", "value"))
    )
    yield* succeed(cluster, "a", "drain b --wait")
    assert.strictEqual(owners(), "a,c")
    const read = Router.use(({ get }) => get("key"))
    assert.include(yield* cluster.run("b", read), { value: "value" })
  }).pipe(Effect.provide(Store.layer(":memory:")))
)
