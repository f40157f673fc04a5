/**
 * Each library's main layer in a feature, beside the built-in feature for it. It works, or the agent does not start and
 * says what to use.
 */
import {
  type Election,
  HeartbeatLeaseTransport,
  InMemoryGroups,
  LeaderLease,
  leaderTask,
  LeasedQuorumElection,
  LeaseElection,
  LeaseStore,
  PromiseStore,
  VotersNote
} from "@coterie/election"
import { EngineProbe, HeartbeatRowExchange, LeaderLocality } from "@coterie/locality"
import { Reachability, StaticMembership } from "@coterie/membership"
import {
  ElectionGate,
  LeaderOverrides,
  makeSnapshot,
  MigrationDispatcher,
  Placement,
  Planner,
  Rebalancer,
  ShardDirectory,
  ShardKind
} from "@coterie/rebalancer"
import { freePorts, withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"

import { AgentElection, defineFeature, makeAgent } from "../src/compose.ts"
import { drain } from "../src/features/drain/feature.ts"
import { Overrides } from "../src/features/drain/Overrides.ts"
import { groups } from "../src/features/groups/feature.ts"
import { locality } from "../src/features/locality/feature.ts"
import { fencedDispatcher, rebalancer } from "../src/features/rebalancer/feature.ts"
import { ShardBalance } from "../src/features/rebalancer/shards/ShardBalance.ts"
import { shards } from "../src/features/shards/feature.ts"
import { Health } from "../src/Health.ts"
import { eventually } from "./swimFleet.ts"
import { temporaryFolder } from "./temporaryFolder.ts"

const Rooms = ShardKind.make({ name: "rooms", shards: 4 })

const mine = (layer) => defineFeature({ name: "mine", layer: () => layer })
const whileLeading = (task) => Layer.effectDiscard(AgentElection.use((agents) => agents.whileLeading(task)))

const start = (features, keys = {}, parts = {}) =>
  Effect.gen(function* () {
    const agent = makeAgent(features)
    const config = yield* agent.configFrom({
      cluster: "test",
      node: { id: "a", stateFolder: yield* temporaryFolder },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: "127.0.0.1:0" },
      ...keys
    })
    return yield* Layer.build(agent.layer(config, parts))
  })

/** Runs a test, which gets the log so far. */
const test = (name, body) =>
  it.effect(name, () => {
    const log: Array<string> = []
    return Effect.gen(() => body(log)).pipe(
      Effect.scoped,
      Effect.provide(Logger.layer([Logger.make(({ message }) => log.push(String(message)))])),
      withVirtualTime
    )
  })

const engine = Layer.provide(
  InMemoryGroups.layerNode("a"),
  InMemoryGroups.layer({ groups: { orders: { leader: "a", voters: ["a"] } } })
)
const placeLeaders = LeaderLocality.layer().pipe(
  Layer.provide([EngineProbe.layer, HeartbeatRowExchange.layer]),
  Layer.provide(engine)
)
const rooms = Rooms.layer({ run: () => Effect.never })

/** Four shards on node `x`, which `y` could share, and a dispatcher that records the token of each move. */
const makeData = () => {
  const owners = ["x", "x", "x", "x"]
  const tokens = [] as Array<unknown>
  const open = new Set()
  const read = Effect.sync(() =>
    makeSnapshot({
      dimensions: ["keys"],
      nodes: [{ id: "x" }, { id: "y" }],
      shards: owners.map((owner) => ({ replicas: [owner], load: [1] }))
    })
  )
  const dispatcher = Layer.effect(
    MigrationDispatcher,
    Effect.gen(function* () {
      const { token } = yield* LeaderLease
      open.add(token)
      yield* Effect.addFinalizer(() => Effect.sync(() => open.delete(token)))
      return {
        dispatch: ({ shard, target }) =>
          Effect.sync(() => {
            owners[shard] = target
            tokens.push(token)
          })
      }
    })
  )
  const until = (wanted) =>
    eventually(
      Effect.sync(() => owners.toSorted().join("")),
      (now) => now === wanted
    )
  return { owners, tokens, open, dispatcher, until, placement: Layer.succeed(Placement, { read }) }
}
const drainNode = (agent, node) =>
  Effect.flatMap(Context.get(agent, Overrides).required, (decisions) =>
    Effect.eventually(decisions.decide({ _tag: "drain", node }))
  )

describe("a layer that the agent runs already", () => {
  const leased = Layer.provide(LeasedQuorumElection.layer(), [HeartbeatLeaseTransport.layer, PromiseStore.layerMemory])
  const overrides = Layer.unwrap(
    Effect.map(temporaryFolder, (folder) =>
      Layer.provide(LeaderOverrides.layer, VotersNote.layer({ file: `${folder}/note.json` }))
    )
  )
  for (const [name, features, advice] of [
    ["LeasedQuorumElection", [mine(leased)], "use the service Election"],
    ["Reachability", [mine(Reachability.layer())], "use the service Reachability"],
    ["LeaderOverrides", [drain, mine(overrides)], "use its service Overrides"],
    ["LeaderLocality after locality", [drain, groups, locality, mine(placeLeaders)], "either that feature"],
    ["LeaderLocality before locality", [drain, groups, mine(placeLeaders), locality], "either that feature"]
  ] as const)
    test(`${name} keeps the agent from starting, which names the way out`, function* () {
      const parts = name.startsWith("LeaderLocality") ? { consensusGroups: engine } : {}
      const failure = yield* Effect.flip(start(features, {}, parts))
      assert.deepInclude(failure, { _tag: "AgentFailed", key: "features" })
      assert.include(failure.message, advice)
    })
})

describe("a feature", () => {
  for (const [name, features] of Object.entries({
    "after the feature shards": [drain, shards, mine(rooms)],
    "before the feature shards": [drain, mine(rooms), shards],
    "without the feature shards": [drain, mine(Layer.merge(rooms, ShardDirectory.layer()))]
  }))
    test(`runs shards ${name}, and its coordinator hears of a drain`, function* () {
      const agent = yield* start(features)
      yield* Context.get(agent, Rooms).ready
      yield* drainNode(agent, "a")
      yield* eventually(Context.get(agent, ShardDirectory).spaces, ([space]) =>
        space.processes.some(({ condition }) => condition === "draining")
      )
    })

  test("runs LeaderLocality beside a feature locality that has no engine", function* () {
    const agent = yield* start([drain, groups, locality, mine(placeLeaders)])
    assert.lengthOf(yield* Context.get(agent, LeaderLocality).evaluateNow, 1)
  })

  test("runs a LeaseElection of its own, which leaves the agents' election alone", function* () {
    const own = Layer.provide(LeaseElection.layer({ self: "other" }), LeaseStore.layerMemory)
    const agent = yield* start([mine(own), drain, shards])
    yield* eventually(Effect.option(Context.get(agent, ShardDirectory).spaces), ({ _tag }) => _tag === "Some")
  })

  test("runs the rebalancer's loop itself, which obeys a drain", function* () {
    const { dispatcher, placement, until } = makeData()
    const loop = Layer.provide(Rebalancer.layerPlacement({ interval: "1s" }), [
      placement,
      dispatcher,
      Planner.layer(),
      ElectionGate.layerAlwaysReady
    ])
    const run = Effect.provide(
      Rebalancer.use((sweeps) => sweeps.run()),
      loop
    )
    yield* drainNode(yield* start([drain, mine(whileLeading(run)), rebalancer]), "x")
    yield* until("yyyy")
  })

  for (const [name, layerOf, keys] of [
    ["leaderTask", leaderTask, {}],
    ["whileLeading", whileLeading, {}],
    ["whileLeading without an election", whileLeading, { election: { strategy: "none" } }]
  ] as const)
    test(`runs a task of ${name} again after a defect`, function* (log) {
      let starts = 0
      const task = Effect.suspend(() => (++starts < 3 ? Effect.die(new Error("a bug")) : Effect.never))
      yield* start([mine(layerOf(task))], keys)
      yield* eventually(
        Effect.sync(() => starts),
        (count) => count === 3
      )
      assert.match(log.join(), /failed/)
    })

  test("runs its task on a sole voter only once that agent could have met the others", function* () {
    const phases: Array<string> = []
    const layer = Layer.unwrap(
      Effect.map(Health, ({ startup }) => whileLeading(Effect.map(startup, (phase) => phases.push(phase ?? "started"))))
    )
    const peers = [{ id: "b", address: `http://127.0.0.1:${(yield* Effect.promise(() => freePorts(1)))[0]}` }]
    yield* start([mine(layer)], { membership: { peers }, election: { voters: ["a"] } })
    yield* eventually(
      Effect.sync(() => phases),
      ({ length }) => length > 0
    )
    assert.deepStrictEqual(phases, ["started"])
  })

  test("starts only once the code of all features is loaded, so that the API opens soon after it", function* () {
    const steps = [] as Array<string>
    const noting = (name) =>
      defineFeature({
        name,
        layer: async () => {
          steps.push(`load ${name}`)
          return Layer.effectDiscard(Effect.sync(() => steps.push(`start ${name}`)))
        }
      })
    yield* start([noting("first"), noting("second")])
    assert.deepStrictEqual(steps, ["load first", "load second", "start first", "start second"])
  })

  test("is warned if it replaces the Membership of later features", function* (log) {
    yield* start([mine(StaticMembership.layer({ self: "other" }))])
    assert.include(log.join(), "use the agent's Membership")
  })

  test("that needs Election names the key to change in an agent without one", function* () {
    for (const layer of [rooms, leaderTask(Effect.void)]) {
      const failure = yield* Effect.flip(start([mine(layer)], { election: { strategy: "none" } }))
      assert.deepInclude(failure, { key: "election.strategy" })
    }
  })

  test("that needs LeaderLease at its start is told of fencedDispatcher", function* () {
    const failure = yield* Effect.flip(start([mine(makeData().dispatcher)]))
    assert.include(failure.message, "fencedDispatcher")
  })
})

const balancing = (placement, dispatcher, mode = "act") =>
  start([drain, mine(Layer.merge(placement, fencedDispatcher(dispatcher))), rebalancer], {
    rebalancer: { enabled: true, mode, interval: "1s" },
    election: { cooldown: "1s" }
  })

describe("a fenced dispatcher", () => {
  test("is built for each term, with that term's token", function* () {
    const { dispatcher, open, placement, tokens, until } = makeData()
    const agent = yield* balancing(placement, dispatcher)
    const election = Context.get(agent, AgentElection).election as Election["Service"]
    yield* until("xxyy")
    const first = (yield* election.leadership).term
    yield* election.resign
    yield* drainNode(agent, "x")
    yield* until("yyyy")
    const second = (yield* election.leadership).term
    assert.isAbove(second, first)
    assert.deepStrictEqual(tokens, [first, first, second, second])
    assert.deepStrictEqual([...open], [second])
  })

  test("carries out a plan that an operator applies", function* () {
    const { dispatcher, open, placement, until } = makeData()
    const balance = Context.get(yield* balancing(placement, dispatcher, "advise"), ShardBalance)
    yield* eventually(Effect.void, () => open.size > 0)
    yield* Effect.eventually(Effect.flatMap(balance.plan, ({ id }) => balance.apply(id)))
    yield* until("xxyy")
  })

  test("that cannot start shows its error in the status, and is tried again", function* () {
    const { dispatcher, placement, until } = makeData()
    let isDown = true
    const connecting = Layer.unwrap(
      Effect.suspend(() => (isDown ? Effect.fail("the database is down") : Effect.succeed(dispatcher)))
    )
    const { progress } = Context.get(yield* balancing(placement, connecting), ShardBalance)
    yield* eventually(progress, (now) => JSON.stringify(now ?? "").includes("the database is down"))
    isDown = false
    yield* until("xxyy")
  })
})
