// @effect-diagnostics effectFnImplicitAny:off floatingEffect:off globalErrorInEffectFailure:off missingEffectContext:off missingEffectError:off
import { Election } from "@coterie/election"
import { TestCluster } from "@coterie/election/testing"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { ShardDirectory, ShardKind } from "../../../src/index.ts"

const rpcs = RpcGroup.make(Rpc.make("Work"), Rpc.make("Ping"), Rpc.make("Arm", { payload: { at: Schema.Finite } }))
const Hooks = ShardKind.make({ name: "hooks", shards: 4, rpcs })

/** a and b own the shards, and the operator asks c. `faults` has what a key's `build`, `Work`, `alarm` or `close` does. */
const start = Effect.fnUntraced(function* (faults = {}) {
  const stored = new Map()
  const builds = []
  const act = (what, key) => Effect.suspend(() => (key.startsWith("ann") ? faults[what] : undefined) ?? Effect.void)
  const entity = Effect.fnUntraced(function* (key) {
    builds.push(key)
    yield* Effect.andThen(
      act("build", key),
      Effect.addFinalizer(() => act("close", key))
    )
    return Hooks.of({
      Work: () => act("Work", key),
      Ping: () => Effect.void,
      Arm: ({ at }) => Effect.sync(() => void stored.set(key, at)),
      alarmAt: () => stored.get(key),
      alarm: () => Effect.map(act("alarm", key), () => stored.delete(key))
    })
  })
  const run = () => Hooks.entities(entity, { alarms: () => Effect.succeed([]) })
  const cluster = yield* TestCluster.make({
    layer: (node) =>
      Layer.provide(
        node === "c" ? Layer.merge(Hooks.layer(), ShardDirectory.layer()) : Hooks.layer({ run }),
        Logger.layer([])
      )
  })
  const hooks = yield* cluster.run(
    "c",
    Effect.tap(Hooks, ({ ready }) => ready)
  )
  const operator = (use) =>
    cluster.run(
      "c",
      ShardDirectory.use(({ entities }) => use(entities))
    )
  const list = (limit = 10) => operator((entities) => entities.list({ limit, busiest: true }))
  return {
    builds,
    cluster,
    list,
    owner: (yield* hooks.ownerOf("ann")).owner,
    send: (method, key = "ann", timeout = "5 minutes") =>
      cluster.run("c", Effect.forkScoped(Effect.exit(hooks.client(key, { timeout })[method]({ at: 0 })))),
    problems: Effect.map(list(), ({ kinds }) =>
      kinds[0].troubled.map(({ key, problem }) => `${key} ${problem.kind}: ${problem.detail}`)
    ),
    inspect: (key = "ann") => operator((entities) => entities.inspect({ key })),
    close: (key = "ann") => operator((entities) => Effect.map(entities.close({ key }), ({ outcome }) => outcome))
  }
})

const broken = Effect.die(new Error("a bad \u001b[8mrow"))

describe("an operator finds a key, until it has healed, whose", () => {
  it.effect.each([
    ["alarm", "Arm", String.raw`ann failing: its alarm keeps failing: Error: a bad \u001b[8mrow`],
    ["build", "Ping", String.raw`ann failing: its build keeps failing: Error: a bad \u001b[8mrow`],
    ["Work", "Work", String.raw`ann failing: Work keeps failing: Error: a bad \u001b[8mrow`]
  ])("%s keeps failing", ([what, method, expected]) =>
    Effect.gen(function* () {
      const faults = { [what]: broken }
      const { cluster, problems, send } = yield* start(faults)
      const attempt = Effect.all([send(method), send(method, "bob"), cluster.advance(1500)])
      yield* attempt
      assert.isEmpty(yield* problems)
      yield* Effect.all([attempt, attempt])
      assert.deepStrictEqual(yield* problems, [expected])
      delete faults[what]
      yield* Effect.all([attempt, attempt, attempt])
      assert.isEmpty(yield* problems)
    })
  )

  it.effect.each([
    ["Work", "Work", "ann stuck: Work has been running for over 30 s"],
    ["alarm", "Arm", "ann stuck: its alarm has been running for over 30 s"],
    ["build", "Ping", "ann stuck: its build has been running for over 30 s"]
  ])("%s hangs, and closes it without waiting in its queue", ([what, method, expected]) =>
    Effect.gen(function* () {
      const faults = { [what]: Effect.never }
      const { builds, close, cluster, inspect, owner, problems, send } = yield* start(faults)
      yield* Effect.all([send(method), cluster.advance(1000), send("Ping"), cluster.advance("24 seconds")])
      assert.isEmpty(yield* problems)
      yield* cluster.advance("6 seconds")
      assert.deepStrictEqual(yield* problems, [expected])
      assert.deepInclude(yield* inspect(), { owner, waiting: what === "build" ? 2 : 1 })
      delete faults[what]
      assert.strictEqual(yield* close(), "closed")
      yield* cluster.advance("3 seconds")
      assert.deepStrictEqual([yield* problems, builds], [[], ["ann", "ann"]])
      assert.deepInclude(yield* inspect(), { state: "live", waiting: 0, running: [] })
    })
  )

  it.effect("handler had to be interrupted after its caller had given up", () =>
    Effect.gen(function* () {
      const { cluster, problems, send } = yield* start({ Work: Effect.never })
      yield* Effect.all([send("Work", "ann", "1 second"), cluster.advance("13 seconds")])
      assert.deepStrictEqual(yield* problems, ["ann stuck: Work hung, and was interrupted"])
      yield* Effect.all([send("Ping"), cluster.advance(500)])
      assert.isEmpty(yield* problems)
    })
  )

  it.effect("finalizer hangs", () =>
    Effect.gen(function* () {
      const { close, cluster, problems, send } = yield* start({ close: Effect.sleep("35 seconds") })
      yield* Effect.all([send("Ping"), cluster.advance(500)])
      assert.strictEqual(yield* close(), "closing")
      yield* cluster.advance("31 seconds")
      assert.deepStrictEqual(yield* problems, ["ann stuck: it has been closing for over 30 s"])
      yield* cluster.advance("5 seconds")
      assert.isEmpty(yield* problems)
    })
  )
})

it.effect("looking at a key, or closing one that has no entity, builds none", () =>
  Effect.gen(function* () {
    const { builds, close, cluster, inspect } = yield* start()
    assert.deepStrictEqual([(yield* inspect()).state, yield* close()], ["closed", "notOpen"])
    yield* cluster.advance("2 seconds")
    assert.isEmpty(builds)
  })
)

it.effect("the lists are bounded in their keys and in each key's length, and the busiest key comes first", () =>
  Effect.gen(function* () {
    const { cluster, list, send } = yield* start({ alarm: broken })
    for (let index = 0; index < 20; index++)
      yield* Effect.all([send("Arm", `ann${index}`.padEnd(50_000, "!")), send("Ping", `k${index}`)])
    yield* Effect.all([Effect.replicateEffect(send("Ping", "k7"), 5), cluster.advance("5 seconds")])
    const [{ busiest, failing, troubled }] = (yield* list(3)).kinds
    assert.deepStrictEqual(
      [failing, troubled.length, troubled[0].key.length, troubled[0].isKeyCut],
      [20, 3, 1000, true]
    )
    assert.deepStrictEqual([busiest.length, busiest[0].key, busiest[0].recentCalls], [3, "k7", 6])
  })
)

it.effect("an owner that does not respond is unread", () =>
  Effect.gen(function* () {
    const { cluster, list } = yield* start()
    const leader = yield* cluster.run(
      "c",
      Effect.flatMap(Election, ({ leadership }) => leadership)
    )
    const gone = leader.leader === "a" ? "b" : "a"
    yield* cluster.crash(gone)
    assert.deepStrictEqual(
      (yield* list()).unread.map(({ node }) => node),
      [gone]
    )
  })
)
