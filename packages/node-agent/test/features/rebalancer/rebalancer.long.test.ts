/** A custom agent whose own feature provides the ports of the rebalancer. */
import { writeFile } from "node:fs/promises"
import { join } from "node:path"

import {
  DispatchFailed,
  ElectionGate,
  makeSnapshot,
  MigrationDispatcher,
  Placement,
  type PlannedMove,
  Planner
} from "@coterie/rebalancer"
import { freePorts, withVirtualTime } from "@coterie/tools-engines"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Latch, Layer, Metric, References } from "effect"

import { AgentElection, ApiServer, defineFeature, type Feature, makeAgent } from "../../../src/compose.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { groups } from "../../../src/features/groups/feature.ts"
import { rebalancer } from "../../../src/features/rebalancer/feature.ts"
import { slots } from "../../../src/features/slots/feature.ts"
import { makeReloader } from "../../../src/runtime/reload/makeReloader.ts"
import { Reloader } from "../../../src/runtime/reload/Reloader.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { eventually, stopTogether } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

/** Six equal shards on the nodes a, b and c, which have no agents. */
const makeStore = (first: string, dimension = "queries") => {
  const store = {
    owners: first.split(""),
    reads: 0,
    moves: [] as Array<PlannedMove>,
    fault: undefined as "read" | "move" | "second move" | "no effect" | undefined,
    mayArrive: Latch.makeUnsafe(true),
    counts: () => ["a", "b", "c"].map((node) => store.owners.filter((owner) => owner === node).length).join()
  }
  const read = Effect.sync(() => {
    store.reads += 1
    if (store.fault === "read") throw new Error("the catalog is down")
    return makeSnapshot({
      dimensions: [dimension],
      nodes: ["a", "b", "c"].map((id) => ({ id, capacity: [1000] })),
      shards: store.owners.map((owner) => ({ replicas: [owner], load: [100] }))
    })
  })
  const dispatch = Effect.fnUntraced(function* (move: PlannedMove) {
    if (store.fault === "move") return yield* new DispatchFailed({ move, detail: "the disk is full" })
    if (store.fault === "second move" && store.moves.length > 0) throw new Error("the broker refused")
    store.moves.push(move)
    yield* store.mayArrive.await
    if (store.fault !== "no effect") store.owners[move.shard] = move.target
  })
  const ports = Layer.merge(Layer.succeed(Placement, { read }), Layer.succeed(MigrationDispatcher, { dispatch }))
  return { store, mine: defineFeature({ name: "mine", layer: () => ports }) }
}

/** Starts an agent from a file, which `reload` rewrites. */
const start = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, settings: object, more: object = {}) {
    const folder = yield* temporaryFolder
    const file = join(folder, "coterie.yaml")
    const write = (now: object) => {
      const config = {
        cluster: "test",
        api: { ops: "127.0.0.1:0" },
        peer: { listen: "127.0.0.1:0" },
        membership: { interval: "50ms" },
        drain: { readinessDelay: "0s" },
        rebalancer: { enabled: true, interval: "100ms", ...now },
        ...more,
        node: { id: "n1", stateFolder: folder, ...Reflect.get(more, "node") }
      }
      return Effect.promise(() => writeFile(file, JSON.stringify(config), { mode: 0o600 }))
    }
    yield* write(settings)
    const { config, reloader } = yield* makeReloader(features, { file, environment: {} })
    const services = yield* Layer.build(makeAgent(features).layer(config)).pipe(
      Effect.provideService(Reloader, reloader),
      Effect.provideService(Metric.MetricRegistry, new Map())
    )
    const { election } = Context.get(services, AgentElection)
    const run = (...words: ReadonlyArray<string>) =>
      runCommand([...words, "--endpoint", Context.get(services, ApiServer).url])
    return {
      run,
      leads: election.isLeader,
      status: Effect.map(run("status"), ({ out }) => out),
      reload: (now: object) => Effect.andThen(write(now), reloader.reload)
    }
  },
  Effect.provide(NodeFileSystem.layer),
  Effect.provideService(References.MinimumLogLevel, "None")
)

const startLeader = (...args: Parameters<typeof start>) =>
  Effect.tap(start(...args), ({ leads }) => eventually(leads, Boolean))

const codeOf = (exit: Exit.Exit<unknown, unknown>): unknown =>
  Exit.isFailure(exit) ? Reflect.get(Object(Cause.squash(exit.cause)), "code") : 0

const until = (condition: () => boolean) => eventually(Effect.sync(condition), Boolean)

/** Waits until the placement has been read so many more times. */
const afterReads = (store: { readonly reads: number }, count: number) =>
  Effect.suspend(() => {
    const wanted = store.reads + count
    return until(() => store.reads >= wanted)
  })

describe("the rebalancer over a user's placement", () => {
  it.live("only advises at first, shows its plan, and carries it out wave by wave on request", () =>
    Effect.gen(function* () {
      const { mine, store } = makeStore("aaaaaa")
      const slowly = defineFeature({ name: "slowly", layer: () => Planner.layer({ movesPerNode: 1 }) })
      const agent = yield* startLeader([drain, groups, mine, slowly, rebalancer, slots], {})
      yield* eventually(agent.status, (out) => out.includes("advise, every 100ms, 4 shards should move"))
      assert.match((yield* agent.run("rebalance")).out, /queries +300 % +100 %[^]*SHARDS[^]*a +b +2/)
      assert.match((yield* agent.run("rebalance", "--if", "add 3 nodes")).out, /a +new-3 +1/)
      assert.include(String((yield* agent.run("rebalance", "--commands")).exit), "only for a Valkey Cluster")
      assert.isEmpty(store.moves)

      store.fault = "move"
      const failed = yield* agent.run("rebalance", "apply")
      assert.include(failed.out, "0 of 4 shards moved")
      assert.strictEqual(codeOf(failed.exit), 5)
      store.fault = "second move"
      const { exit } = yield* agent.run("rebalance", "apply")
      assert.match(String(exit), /shard \d did not move from a to [bc].*the broker refused/)
      assert.strictEqual(codeOf(exit), 6)
      store.fault = undefined
      assert.include((yield* agent.run("rebalance", "apply")).out, "3 of 3 shards moved")
      assert.strictEqual(store.counts(), "2,2,2")
      const again = yield* agent.run("rebalance", "apply", "--json")
      assert.deepInclude(JSON.parse(again.out), { state: "done", moved: 0 })
    })
  )

  it.live("acts after a reload, and lets the moves under way arrive across the next one", () =>
    Effect.gen(function* () {
      const { mine, store } = makeStore("aaaaaa")
      store.mayArrive.closeUnsafe()
      const agent = yield* startLeader([drain, mine, rebalancer], { interval: "1h" })
      yield* agent.reload({ mode: "act" })
      yield* until(() => store.moves.length === 4)
      yield* agent.reload({ mode: "act", interval: "200ms" })
      assert.include(yield* agent.status, "act, every 200ms")
      yield* store.mayArrive.open
      yield* afterReads(store, 3)
      assert.deepStrictEqual([store.counts(), store.moves.length], ["2,2,2", 4])
    })
  )

  it.live("in a pause moves only what a drain needs, and does not wait for the interval", () =>
    Effect.gen(function* () {
      const { mine, store } = makeStore("aaaabc")
      const agent = yield* startLeader([drain, mine, rebalancer], {})
      yield* agent.run("pause")
      yield* agent.reload({ mode: "act" })
      yield* afterReads(store, 3)
      assert.isEmpty(store.moves)
      assert.include((yield* agent.run("rebalance")).out, "automatic moves are paused")
      assert.include(String((yield* agent.run("rebalance", "apply")).exit), "paused; coterie resume")
      yield* agent.reload({ mode: "act", interval: "1h" })
      assert.isTrue(Exit.isSuccess((yield* agent.run("drain", "b", "--wait")).exit))
      assert.strictEqual(store.counts(), "4,0,2")
      yield* agent.run("resume")
      yield* until(() => store.counts() === "3,0,3")
    })
  )

  it.live("says which node must be emptied, and when no node can take its shards", () =>
    Effect.gen(function* () {
      const { mine } = makeStore("aabbcc")
      const agent = yield* startLeader([drain, mine, rebalancer], {})
      yield* agent.run("drain", "b")
      assert.include((yield* agent.run("rebalance")).out, "b is drained and must be emptied of 2 shards")
      yield* agent.run("drain", "c")
      assert.include(String((yield* agent.run("drain", "a")).exit), "a is the last node that can take")
      const dryRun = yield* agent.run("drain", "a", "--dry-run", "--force")
      assert.match(dryRun.out, /would move nothing[^]*would stay[^]*no node can take shard 0 of a/)
      const waited = String((yield* agent.run("drain", "a", "--wait", "--force")).exit)
      assert.include(waited, "no node can take shard 0 of a")
      assert.notInclude(waited, "rebalance apply")
      yield* eventually(agent.status, (status) => status.includes("shards.stranded"))
      const { out } = yield* agent.run("rebalance")
      assert.match(out, /no shard can move[^]*no node can take shard 0 of a/)
      assert.notInclude(out, "%")
      assert.strictEqual(codeOf((yield* agent.run("rebalance", "apply")).exit), 6)
    })
  )

  it.live("ends an apply with 0 only once a new reading shows the drained node empty", () =>
    Effect.gen(function* () {
      const { mine, store } = makeStore("aabbcc")
      const agent = yield* startLeader([drain, mine, rebalancer], {})
      yield* agent.run("drain", "b")
      store.fault = "no effect"
      assert.strictEqual(codeOf((yield* agent.run("rebalance", "apply")).exit), 6)
      store.fault = undefined
      assert.strictEqual(codeOf((yield* agent.run("rebalance", "apply")).exit), 0)
      assert.strictEqual(store.counts(), "3,0,3")
    })
  )

  it.live("shows in the status what keeps shards from moving, for as long as it does", () =>
    Effect.gen(function* () {
      const { mine, store } = makeStore("aaaaaa")
      store.fault = "read"
      const agent = yield* startLeader([drain, mine, rebalancer], { mode: "act" })
      yield* eventually(agent.status, (out) => /cannot read the placement: .*the catalog is down/.test(out))
      assert.include(yield* agent.status, "shards.cannotPlan")
      store.fault = "move"
      yield* eventually(agent.status, (out) => /shard \d did not move from a to .*: the disk is full/.test(out))
      assert.include(yield* agent.status, "shards.moveFailed")
      store.fault = undefined
      yield* eventually(agent.status, (out) => out.includes("no shard should move") && !out.includes("disk"))
    })
  )

  it.live("names a group without a leader, and goes on once it has one", () =>
    Effect.gen(function* () {
      const { mine, store } = makeStore("aaaaaa")
      let electing = { group: "t7", detail: "it is between leaders" }
      const gate = defineFeature({
        name: "gate",
        layer: () => Layer.succeed(ElectionGate, { anyGroupElecting: Effect.sync(() => electing) })
      })
      const agent = yield* startLeader([drain, mine, gate, rebalancer], { mode: "act" })
      yield* eventually(agent.status, (out) => out.includes("all moves are waiting for group t7"))
      electing = undefined
      yield* eventually(agent.status, (out) => store.counts() === "2,2,2" && !out.includes("t7"))
    })
  )

  it.live("holds balancing back while a node is busier than backpressureCpu, and says so", () =>
    Effect.gen(function* () {
      const { mine, store } = makeStore("aaaaaa", "cpu")
      const agent = yield* startLeader([drain, mine, rebalancer], { mode: "act", backpressureCpu: "50%" })
      yield* eventually(agent.status, (out) => out.includes("balancing is waiting: a is at 60 % CPU"))
      assert.isEmpty(store.moves)
      yield* agent.reload({ mode: "act", backpressureCpu: "70%" })
      yield* eventually(agent.status, (out) => store.counts() === "2,2,2" && !out.includes("CPU"))
    })
  )

  it.live("obeys a drain and a pause from its first sweep after a restart", () =>
    Effect.gen(function* () {
      const { mine, store } = makeStore("aaabbb")
      const more = { node: { stateFolder: yield* temporaryFolder } }
      yield* startLeader([drain, mine, rebalancer], {}, more).pipe(
        Effect.flatMap(({ run }) => Effect.andThen(run("drain", "c"), run("pause"))),
        Effect.scoped
      )
      yield* startLeader([drain, mine, rebalancer], { mode: "act" }, more)
      yield* afterReads(store, 3)
      assert.isEmpty(store.moves)
    })
  )

  it.live.each(["advise", "act"])("plans again when an agent joins, in mode %s", (mode) =>
    Effect.gen(function* () {
      const { mine, store } = makeStore("aabbcc")
      const [seed, other] = (yield* Effect.promise(() => freePorts(2))).map((port) => `127.0.0.1:${port}`)
      const membership = { seeds: [seed], keys: [newSwimKey()], peers: [{ id: "n1" }], interval: "100ms" }
      const together = yield* stopTogether
      const startAt = (id, listen) =>
        together(
          start([drain, mine, rebalancer], { mode, interval: "1h" }, { node: { id }, peer: { listen }, membership })
        )
      const first = yield* startAt("n1", seed)
      yield* eventually(first.status, (out) => out.includes("no shard should move"))
      const { reads } = store
      yield* startAt("n2", other)
      yield* until(() => store.reads > reads)
    })
  )

  it.effect("moves each shard once among three agents, whichever of them is asked", () =>
    Effect.gen(function* () {
      const { mine, store } = makeStore("aaaaaa")
      const ports = yield* Effect.promise(() => freePorts(3))
      const peers = ports.map((port, index) => ({ id: `n${index}`, address: `http://127.0.0.1:${port}` }))
      const membership = { interval: "100ms", deadAfter: "20s", peers, keys: [newSwimKey()] }
      const together = yield* stopTogether
      const agents = yield* Effect.forEach(peers, ({ address, id }) =>
        together(
          start([drain, mine, rebalancer], {}, { node: { id }, peer: { listen: new URL(address).host }, membership })
        )
      )
      const leading = yield* eventually(
        Effect.forEach(agents, ({ leads }) => leads),
        (all) => all.includes(true)
      )
      const follower = agents[leading.indexOf(false)]
      yield* eventually(follower.status, (out) => out.includes("4 shards should move"))
      yield* eventually(follower.run("rebalance", "apply"), () => store.counts() === "2,2,2")
      yield* eventually(follower.run("drain", "a", "--wait"), ({ exit }) => String(exit).includes("mode is advise"))
      yield* Effect.forEach(agents, ({ reload }) => reload({ mode: "act" }))
      yield* until(() => store.counts() === "0,3,3")
      assert.lengthOf(store.moves, 6)
    }).pipe(withVirtualTime)
  )

  it.live("names the port that is missing", () =>
    Effect.gen(function* () {
      const half = defineFeature({
        name: "half",
        layer: () => Layer.succeed(Placement, { read: Effect.never })
      })
      const { message } = yield* Effect.flip(start([drain, half, rebalancer], {}))
      assert.include(message, "a feature before rebalancer provides MigrationDispatcher;")
    })
  )
})
