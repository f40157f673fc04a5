/** How elections use proofs of death, on the machines of a `TestCluster`. */
// @effect-diagnostics effectFnImplicitAny:off
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Layer, Logger } from "effect"

import { Election, LeaseElection, LeaseStore } from "../../src/index.ts"
import { TestCluster } from "../../src/testing/index.ts"

const together = { a: "m", b: "m", c: "m", d: "m" }

/** How long an effect takes on virtual time. */
const millisOf = Effect.fnUntraced(function* (effect) {
  const before = yield* Clock.currentTimeMillis
  yield* effect
  return (yield* Clock.currentTimeMillis) - before
})

const quietly = (test) => () => Effect.provide(Effect.gen(test), Logger.layer([]))

const amongVoters = Effect.fnUntraced(function* (options, ledMillis = 12_000) {
  const cluster = yield* TestCluster.make({ layer: () => Layer.empty, ...options })
  const leader = yield* cluster.leader
  yield* cluster.advance(ledMillis)
  return { cluster, leader }
})

describe.for(["swim", "heartbeats"] as const)("among voters, with %s", (membership) => {
  it.effect(
    "a killed leader is replaced at once if a voter shares its machine",
    quietly(function* () {
      const { cluster, leader } = yield* amongVoters({ membership, machines: { a: "m", c: "m" } })
      yield* cluster.kill(leader)
      assert.isBelow(yield* millisOf(cluster.leader), 500)
    })
  )

  it.effect(
    "or if a node without a vote does",
    quietly(function* () {
      const nodes = ["a", "b", "c", "d"]
      const { cluster, leader } = yield* amongVoters({ membership, nodes, machines: { a: "m", d: "m" } })
      yield* cluster.kill(leader)
      assert.isBelow(yield* millisOf(cluster.leader), 500)
    })
  )

  it.effect(
    "or if it restarts on its machine",
    quietly(function* () {
      const { cluster, leader } = yield* amongVoters({ membership })
      yield* cluster.kill(leader)
      assert.isBelow(yield* millisOf(Effect.andThen(cluster.start(leader), cluster.leader)), 1000)
    })
  )
})

describe("among voters, the lease is waited out", () => {
  const cases = {
    "after the machine's crash and a restart": [
      {},
      12_000,
      ({ crash, start }) => Effect.andThen(crash("a"), start("a"))
    ],
    "after a restart elsewhere": [
      {},
      12_000,
      ({ kill, relocate, start }) => Effect.all([kill("a"), relocate("a", "far"), start("a")])
    ],
    "of a paused leader": [{ machines: { a: "m", b: "m" } }, 12_000, ({ pause }) => pause("a")],
    "of a leader that died soon after its start": [
      { machines: { a: "m", b: "m" } },
      5000,
      ({ kill, start }) => Effect.andThen(kill("a"), start("a"))
    ]
  }
  for (const [name, [options, ledMillis, strike]] of Object.entries(cases))
    it.effect(
      name,
      quietly(function* () {
        const { cluster, leader } = yield* amongVoters(options, ledMillis)
        assert.strictEqual(leader, "a")
        assert.isAbove(yield* millisOf(Effect.andThen(strike(cluster), cluster.leader)), 2900)
      })
    )
})

describe("a lone voter", () => {
  const lone = { nodes: ["a"] }
  const cases = {
    "a stop": ({ restart }) => restart("a"),
    "a stop and a move": ({ relocate, restart }) => Effect.andThen(relocate("a", "far"), restart("a")),
    "kill -9, many leases later": ({ advance, kill, start }) =>
      Effect.all([kill("a"), advance("1 minute"), start("a")]),
    "a long pause": ({ advance, pause, resume }) => Effect.all([pause("a"), advance("1 minute"), resume("a")])
  }
  for (const [name, strike] of Object.entries(cases))
    it.effect(
      `leads at once after ${name}`,
      quietly(function* () {
        const { cluster } = yield* amongVoters(lone, 100)
        for (let round = 0; round < 2; round++) {
          yield* strike(cluster)
          assert.isBelow(yield* millisOf(cluster.leader), 300)
        }
      })
    )

  it.effect(
    "waits after its machine's crash, also if the run before had released, and the next is killed or stopped while it waits",
    quietly(function* () {
      const { cluster } = yield* amongVoters(lone, 100)
      yield* Effect.andThen(cluster.restart("a"), cluster.leader)
      yield* Effect.all([cluster.crash("a"), cluster.start("a"), cluster.advance(500), cluster.kill("a")])
      yield* Effect.all([cluster.start("a"), cluster.advance(500), cluster.restart("a")])
      assert.isAbove(yield* millisOf(cluster.leader), 4000)
    })
  )
})

describe("in a store", () => {
  class Leased extends Context.Service<Leased, Election["Service"]>()("Leased") {}

  /** `a` leads, with a lease of 10 s. `restore` puts the record of that time back. */
  const inStore = Effect.fnUntraced(function* (ledMillis) {
    let real = Context.get(yield* Layer.build(LeaseStore.layerMemory), LeaseStore)
    const store = {
      ...real,
      keepsReleased: true,
      ...Object.fromEntries(
        ["read", "takeOver", "renew", "release"].map((call) => [
          call,
          (...args) => Effect.suspend(() => real[call](...args))
        ])
      )
    }
    const elections = new Map()
    const layer = (self) =>
      Layer.effect(
        Leased,
        Effect.tap(Election, (election) => Effect.sync(() => elections.set(self, election)))
      ).pipe(Layer.provide(LeaseElection.layer({ self })), Layer.provide(Layer.succeed(LeaseStore, store)))
    const nodes = ["a", "b", "c", "d"]
    const cluster = yield* TestCluster.make({ layer, nodes, machines: together, stopped: ["c", "d"] })
    const leads = (node) => cluster.until(Effect.suspend(() => elections.get(node).isLeader))
    yield* Effect.andThen(leads("a"), cluster.advance(ledMillis))
    const backup = yield* real.read("leader")
    const restore = Effect.gen(function* () {
      const fresh = Context.get(yield* Layer.build(Layer.fresh(LeaseStore.layerMemory)), LeaseStore)
      yield* fresh.takeOver("leader", { ...backup, from: undefined, epochMin: backup.epoch })
      real = fresh
    })
    return { cluster, leads, restore }
  })

  it.effect(
    "a survivor replaces a killed leader at once",
    quietly(function* () {
      const { cluster, leads } = yield* inStore(10_100)
      yield* cluster.kill("a")
      assert.isBelow(yield* millisOf(leads("b")), 100)
    })
  )

  it.effect(
    "so does one that has seen the store empty at its start, less than a lease ago",
    quietly(function* () {
      const store = { ...Context.get(yield* Layer.build(LeaseStore.layerMemory), LeaseStore), keepsReleased: true }
      const elections = new Map()
      // Only `a` can take the first lease.
      const storeOf = (self) => ({
        ...store,
        takeOver: (name, claim) => (self === "a" || claim.from ? store.takeOver(name, claim) : Effect.undefined)
      })
      const layer = (self) =>
        Layer.effectDiscard(Election.useSync((election) => elections.set(self, election))).pipe(
          Layer.provide(LeaseElection.layer({ self, ttl: "1 minute" })),
          Layer.provide(Layer.succeed(LeaseStore, storeOf(self)))
        )
      const cluster = yield* TestCluster.make({ layer, nodes: ["b", "a"], machines: { a: "m", b: "m" } })
      yield* Effect.andThen(cluster.advance(11_000), cluster.kill("a"))
      assert.isBelow(yield* millisOf(cluster.until(elections.get("b").isLeader)), 100)
    })
  )

  it.effect(
    "a survivor waits for a lease that was held for less than 10 s",
    quietly(function* () {
      const { cluster, leads } = yield* inStore(8000)
      yield* cluster.kill("a")
      assert.isAbove(yield* millisOf(leads("b")), 6000)
    })
  )

  /** The task of `a` ends its process, which restarts after a second. Returns how often that happens until `b` leads. */
  const crashesOfLeader = Effect.fnUntraced(function* (system, layout) {
    const store = { ...Context.get(yield* Layer.build(LeaseStore.layerMemory), LeaseStore), system }
    const elections = new Map()
    const layer = (self) =>
      Layer.effectDiscard(Election.useSync((election) => elections.set(self, election))).pipe(
        Layer.provide(LeaseElection.layer({ self })),
        Layer.provide(Layer.succeed(LeaseStore, store))
      )
    const cluster = yield* TestCluster.make({ layer, nodes: ["a", "b"], stopped: ["b"], ...layout })
    yield* Effect.all([cluster.until(elections.get("a").isLeader), cluster.start("b"), cluster.advance(100)])
    let crashes = 0
    while (crashes < 20 && !(yield* elections.get("b").isLeader)) {
      if (yield* elections.get("a").isLeader) {
        crashes++
        yield* Effect.all([cluster.kill("a"), cluster.advance(1000), cluster.start("a")])
      }
      yield* cluster.advance(100)
    }
    return crashes
  })

  for (const [system, machines] of [
    ["postgres", {}],
    ["postgres", { a: "m", b: "m" }],
    ["sqlite", { a: "m", b: "m" }]
  ] as const)
    it.effect(
      `a leader that keeps crashing loses the lease to a healthy process (${system}, ${JSON.stringify(machines)})`,
      quietly(function* () {
        assert.oneOf(yield* crashesOfLeader(system, { machines }), [2, 3])
      })
    )

  it.effect(
    "the only process on SQLite leads at once after each of many crashes",
    quietly(function* () {
      const store = { ...Context.get(yield* Layer.build(LeaseStore.layerMemory), LeaseStore), system: "sqlite" }
      let election
      const layer = (self) =>
        Layer.effectDiscard(Election.useSync((own) => (election = own))).pipe(
          Layer.provide(LeaseElection.layer({ self })),
          Layer.provide(Layer.succeed(LeaseStore, store))
        )
      const cluster = yield* TestCluster.make({ layer, nodes: ["a"] })
      for (let round = 0; round < 5; round++) {
        assert.isBelow(yield* millisOf(cluster.until(election.isLeader)), 300)
        yield* Effect.all([cluster.kill("a"), cluster.advance(1000), cluster.start("a")])
      }
    })
  )

  /** `a` dies unseen, `b` follows it on another machine, and the store goes back to `a`. */
  const afterRestore = Effect.fnUntraced(function* (laterMillis) {
    const stage = yield* inStore(11_000)
    const { cluster, leads } = stage
    yield* Effect.all([cluster.relocate("b", "far"), cluster.restart("b"), cluster.kill("a"), leads("b")])
    yield* cluster.advance(laterMillis)
    return stage
  })

  it.effect(
    "a new process does not use a proof that is older than two leases",
    quietly(function* () {
      const { cluster, leads, restore } = yield* afterRestore(10_000)
      yield* Effect.all([cluster.pause("b"), restore, cluster.start("c")])
      assert.isAbove(yield* millisOf(leads("c")), 10_000)
    })
  )

  it.effect(
    "a process that has seen the store go back does not use a fresh proof",
    quietly(function* () {
      const { cluster, leads, restore } = yield* afterRestore(0)
      yield* Effect.all([cluster.start("c"), cluster.advance(1000), cluster.pause("b"), restore])
      assert.isAbove(yield* millisOf(leads("c")), 10_000)
    })
  )
})
