// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off missingLayerContext:off
import { readFile } from "node:fs/promises"

import { Membership } from "@coterie/membership"
import { AgentElection, defineFeature, Health, makeAgent, servePlain, withDefault } from "@coterie/node-agent/compose"
import { drain } from "@coterie/node-agent/features/drain"
import { lease } from "@coterie/node-agent/features/lease"
import { members } from "@coterie/node-agent/features/members"
import { TestCluster } from "@coterie/node-agent/testing"
import { Clock, Effect, Fiber, Layer, Schema } from "effect"
import { describe, expect, it, vi } from "vitest"

const agent = makeAgent([members, drain, lease])
const withLayer = (start) => makeAgent([defineFeature({ name: "mine", layer: () => Layer.effectDiscard(start) })])
const alone = { nodes: ["a"] }

const untilStatus = (cluster, node, holds) => cluster.until(Effect.map(cluster.status(node), holds))

describe.for([
  ["voters on SWIM", {}],
  ["voters on heartbeats", { membership: "heartbeats", nodes: ["a", "b", "c", "d"] }],
  ["a store", { config: { election: { strategy: "store" } } }]
] as const)("agents with %s", ([, options]) => {
  it("keep a drain through a crash of their leader, a pause and a restart of all", () =>
    TestCluster.run({ agent, ...options }, function* (cluster) {
      const first = yield* cluster.leader
      const [other, drained] = ["a", "b", "c"].filter((node) => node !== first)
      yield* untilStatus(cluster, other, ({ membership, status }) => status === "ok" && membership.alive >= 3)
      expect(yield* cluster.command(other, `drain ${drained} --wait`)).toMatchObject({ exitCode: 0 })

      yield* cluster.crash(first)
      expect(yield* cluster.leader).not.toBe(first)
      yield* untilStatus(cluster, other, ({ membership }) => membership.dead === 1)
      expect(yield* cluster.events(other)).toContainEqual(expect.objectContaining({ member: first, to: "dead" }))
      yield* cluster.start(first)

      const second = yield* cluster.leader
      yield* cluster.pause(second)
      expect(yield* cluster.leader).not.toBe(second)
      yield* cluster.resume(second)

      for (const node of ["a", "b", "c"]) yield* cluster.kill(node)
      for (const node of ["a", "b", "c"]) yield* cluster.start(node)
      const { stdout } = yield* cluster.command(yield* cluster.leader, "drain --json")
      expect(JSON.parse(stdout).drained).toEqual([drained])
    }))
})

describe("a test cluster of agents", () => {
  it("cuts a leader off, whose API still responds", () =>
    TestCluster.run({ agent }, function* (cluster) {
      const leader = yield* cluster.leader
      yield* cluster.partition([leader])
      yield* untilStatus(cluster, leader, ({ election, status }) => !election.isLeader && status === "degraded")
      expect(yield* cluster.leader).not.toBe(leader)
      yield* cluster.heal
      yield* untilStatus(cluster, leader, ({ status }) => status === "ok")
    }))

  it("drains an agent that it stops, and none that crashes", async () => {
    const drained: Array<string> = []
    const start = Effect.gen(function* () {
      const { self } = yield* Membership
      const finish = Effect.sync(() => void drained.push(self))
      yield* (yield* Health).onDrain({ begin: Effect.void, cancel: Effect.void, finish })
    })
    await TestCluster.run({ agent: withLayer(start) }, function* (cluster) {
      yield* cluster.stop("a")
      yield* cluster.crash("b")
    })
    expect(drained).toEqual(["a"])
  })

  it("lets no time pass while an agent reads files or loads its layer", async () => {
    const times = new Set<number>()
    const read = Effect.gen(function* () {
      for (let count = 0; count < 20; count++) {
        yield* Effect.promise(() => readFile(import.meta.filename))
        times.add(yield* Clock.currentTimeMillis)
      }
    })
    const slow = defineFeature({
      name: "slow",
      layer: () => new Promise<Layer.Layer<never>>((done) => setTimeout(done, 500, Layer.effectDiscard(read)))
    })
    await TestCluster.run({ agent: makeAgent([slow]), timeout: "1s", ...alone }, function* (cluster) {
      yield* cluster.status("a")
    })
    expect(times.size).toBe(1)
  })

  it("gives commands no response from a paused or crashed agent", () =>
    TestCluster.run({ agent, ...alone }, function* (cluster) {
      yield* cluster.pause("a")
      expect((yield* cluster.command("a", "members")).stderr).toContain("no answer")
      yield* cluster.resume("a")
      expect((yield* cluster.command("a", "members")).exitCode).toBe(0)
      yield* cluster.crash("a")
      expect((yield* cluster.command("a", "members")).stderr).toContain("no agent answers")
    }))

  it("breaks a request off when its agent crashes", () =>
    TestCluster.run({ agent: withLayer(servePlain("GET", "/hang", Effect.never)), ...alone }, function* (cluster) {
      const request = yield* Effect.forkChild(cluster.request("a", "GET /hang"))
      yield* cluster.advance("1 second")
      yield* cluster.crash("a")
      expect(String(yield* Fiber.await(request))).toContain("a did not respond to GET /hang")
    }))

  it("gives each node its own configuration, and its labels as metadata", () =>
    TestCluster.run({ agent, config: (self) => ({ node: { tags: { rack: `r-${self}` } } }) }, function* (cluster) {
      const racks = Membership.use((all) =>
        Effect.map(all.members, (list) => list.map(({ metadata }) => metadata["rack"]))
      )
      yield* cluster.until(Effect.map(cluster.run("a", racks), (found) => found.join() === "r-a,r-b,r-c"))
      expect((yield* cluster.request("b", "GET /metrics")).body).toMatch(/coterie_info\{.*node="b"/)
    }))

  it("starts a node with the agent and the keys that were installed", () => {
    const next = makeAgent([
      defineFeature({ name: "next", config: { next: { word: withDefault(Schema.String, "", "A word.") } } })
    ])
    return TestCluster.run({ agent, ...alone }, function* (cluster) {
      yield* cluster.install("a", { config: { next: { word: "new" } } })
      expect((yield* Effect.flip(cluster.restart("a"))).message).toContain("next")
      yield* cluster.install("a", { agent: next })
      yield* cluster.start("a")
      expect((yield* cluster.request("a", "GET /v1/members")).status).toBe(404)
    })
  })

  it("names the mistakes of a test, and prints the agents' logs", async () => {
    using printed = vi.spyOn(console, "error").mockImplementation(() => {})
    const logging = withLayer(AgentElection.use(() => Effect.log("a line of mine")))
    const attempt = (options, step = (cluster) => cluster.heal) =>
      TestCluster.run({ agent: logging, ...alone, ...options }, function* (cluster) {
        yield* step(cluster)
      })
    await expect(attempt({ agent: [members] })).rejects.toThrow("the result of makeAgent")
    await expect(attempt({}, ({ install }) => install("a", { agent: {} }))).rejects.toThrow("the result of makeAgent")
    await expect(attempt({ config: { election: { leese: "1s" } } })).rejects.toThrow("election.leese")
    await expect(attempt({ parts: () => ({ engine: 1 }) })).rejects.toThrow("parts.engine")
    await expect(attempt({}, (cluster) => cluster.status("x"))).rejects.toThrow("there is no node x")
    await expect(attempt({}, (cluster) => cluster.request("a", "/metrics"))).rejects.toThrow("a route looks like")
    await expect(attempt({ config: { election: { strategy: "none" } } }, ({ leader }) => leader)).rejects.toThrow(
      "no election"
    )
    expect(printed).toHaveBeenLastCalledWith(expect.stringContaining("a line of mine"))
  })
})
