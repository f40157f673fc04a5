/** Whole agents beside a custom engine that chooses its successors by rank, as Sentinel does. */
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Latch, Layer, Metric, Ref, References, Schedule, Scope } from "effect"

import { defineEngine, defineFeature, type Feature, makeAgent, Status } from "../../../src/compose.ts"
import { HandOverFailed } from "../../../src/engines/HandOver.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { Overrides } from "../../../src/features/drain/Overrides.ts"
import { Turns } from "../../../src/features/drain/Turns.ts"
import { Workloads } from "../../../src/features/drain/Workloads.ts"
import { groups } from "../../../src/features/groups/feature.ts"
import { Groups } from "../../../src/features/groups/Groups.ts"
import { primaries } from "../../../src/features/primaries/feature.ts"
import { slots } from "../../../src/features/slots/feature.ts"
import { eventually } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

/** Server a is the primary, and b has the better rank. */
const start = Effect.fnUntraced(
  function* (features: ReadonlyArray<Feature>, mode: string, name = "main") {
    const engine = {
      leader: "a",
      term: 1,
      attempts: 0,
      /** Only the reading of `check` shows them. */
      faults: [],
      failure: undefined as { kind: "refused" | "unknown"; detail: string } | undefined,
      mayFinish: Latch.makeUnsafe(true)
    }
    const copies = Object.entries({ a: 20, b: 10, c: 30 }).map(([member, rank]) => ({
      member,
      rank,
      canLead: true,
      state: "current"
    }))
    const inspect = ({ readsData }) =>
      Effect.sync(() => ({
        members: copies.map(({ member }) => ({ name: member })),
        groups: [{ kind: "group", name, rule: "promotion", leader: engine.leader, term: engine.term, copies }],
        findings: readsData ? engine.faults : [],
        unchecked: []
      }))
    const run = Effect.fnUntraced(function* ({ to }: { to: string }) {
      engine.attempts += 1
      yield* engine.mayFinish.await
      if (engine.failure !== undefined) return yield* new HandOverFailed(engine.failure)
      Object.assign(engine, { leader: to, term: engine.term + 1 })
      return to
    })
    const ranked = defineEngine({
      keys: {},
      open: () =>
        Effect.succeed({
          inspect,
          nodes: Effect.succeed({ self: "a" }),
          handOver: { choosesSuccessor: true, run }
        })
    })
    const agent = makeAgent([drain, groups, defineFeature({ name: "mine", engines: { ranked } }), ...features])
    const config = yield* agent.configFrom({
      cluster: "test",
      node: { id: "n1", stateFolder: yield* temporaryFolder },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: "127.0.0.1:0" },
      backend: { kind: "ranked" },
      primaries: { mode, cooldown: "5s" }
    })
    const services = yield* Layer.build(agent.layer(config))
    const { history, primaries: port } = Context.get(services, Groups)
    const findings = Context.get(services, Status).sources.pipe(
      Effect.flatMap((sources) => Effect.forEach(sources, ({ read }) => read)),
      Effect.map((all) => all.flatMap((one) => one.findings).filter(({ code }) => code.startsWith("primaries.")))
    )
    const workloadsOn = (node) => Context.get(services, Workloads).on(node, { drained: [node], pins: [] })
    const storeRestart = (restart) =>
      Effect.retry(
        Context.get(services, Overrides).decisions.changeIntent("restart", () => restart),
        Schedule.spaced("100 millis")
      )
    return {
      engine,
      storeRestart,
      turns: Context.get(services, Turns),
      workloadsOn,
      history,
      findings,
      ...(yield* Ref.get(port))
    }
  },
  Effect.provideService(References.MinimumLogLevel, "None"),
  Effect.provideServiceEffect(
    Metric.MetricRegistry,
    Effect.sync(() => new Map())
  )
)

const operator = { kind: "operator" }

describe("the placement of primaries by rank", () => {
  for (const features of [[primaries], [slots], [primaries, slots]])
    it.effect(`with ${features.map(({ name }) => name).join(" and ")}, hands over once and records why`, () =>
      Effect.gen(function* () {
        const { engine, findings, history } = yield* start(features, "act")
        const changes = yield* eventually(history.all, (all) => all.some(({ group }) => group === "main"))
        assert.deepInclude(changes.at(-1), {
          from: "a",
          to: "b",
          cause: { kind: "locality", reason: "b has a better priority" }
        })
        yield* Effect.sleep("12 seconds")
        assert.strictEqual(engine.attempts, 1)
        assert.isEmpty(yield* findings)
      }).pipe(withVirtualTime)
    )

  it.effect("only advises by default, and hands over on request to the replica that the engine would choose", () =>
    Effect.gen(function* () {
      const { engine, findings, promote, stepDown } = yield* start([primaries], "advise")
      yield* Effect.sleep("12 seconds")
      assert.deepInclude((yield* findings)[0], {
        code: "primaries.misplaced",
        command: "coterie leader main --transfer b"
      })
      assert.include((yield* Effect.flip(promote({ group: "main", to: "c" }, operator))).detail, "would promote b")
      assert.deepStrictEqual((yield* stepDown({ node: "a", dryRun: true }, operator)).moved, [
        { group: "main", from: "a", to: "b" }
      ])
      assert.strictEqual(engine.attempts, 0)
      assert.deepInclude(yield* promote({ group: "main", to: "b" }, operator), {
        outcome: "moved",
        term: 2
      })
    }).pipe(withVirtualTime)
  )

  it.effect("a drain waits for the node's primary, and not for slots, which this engine does not have", () =>
    Effect.gen(function* () {
      const { workloadsOn } = yield* start([slots], "advise")
      yield* Effect.sleep("5 seconds")
      assert.deepStrictEqual(
        (yield* workloadsOn("n1")).map(({ kind }) => kind),
        ["primary"]
      )
    }).pipe(withVirtualTime)
  )

  it.effect("quotes a group's name in the commands that it prints", () =>
    Effect.gen(function* () {
      for (const mode of ["advise", "act"]) {
        const { findings, workloadsOn } = yield* start([primaries], mode, "a;b")
        const [{ command, remedy }] = yield* eventually(findings, ({ length }) => length > 0)
        assert.include(command ?? remedy, " 'a;b' ")
        assert.include((yield* workloadsOn("a"))[0].stays, " 'a;b' ")
      }
    }).pipe(withVirtualTime)
  )

  it.effect("does not repeat a handover that paused writes and failed", () =>
    Effect.gen(function* () {
      const { engine, explain, promote } = yield* start([primaries], "act")
      engine.failure = { kind: "unknown", detail: "run CLIENT UNPAUSE" }
      assert.include(yield* promote({ group: "main", to: "b" }, operator), {
        outcome: "unknown",
        note: "run CLIENT UNPAUSE"
      })
      yield* Effect.sleep("20 seconds")
      assert.strictEqual(engine.attempts, 1)
      assert.include((yield* explain("main")).waitsFor, "don't try again")
    }).pipe(withVirtualTime)
  )

  it.effect("backs off after a refusal, and says why the attempt failed", () =>
    Effect.gen(function* () {
      const { engine, findings } = yield* start([primaries], "act")
      engine.failure = { kind: "refused", detail: "no permission" }
      yield* Effect.sleep("30 seconds")
      assert.strictEqual(engine.attempts, 1)
      assert.match((yield* findings)[0].summary, /b should be a primary.*failed: no permission/)
    }).pipe(withVirtualTime)
  )

  it.effect("ends a handover before the agent stops, even if its caller is gone", () =>
    Effect.gen(function* () {
      const scope = yield* Scope.make()
      const { engine, promote } = yield* Scope.provide(start([primaries], "advise"), scope)
      engine.mayFinish.closeUnsafe()
      yield* Effect.forkDetach(promote({ group: "main", to: "b" }, operator))
      yield* eventually(
        Effect.sync(() => engine.attempts),
        Boolean
      )
      const stop = yield* Effect.forkChild(Scope.close(scope, Exit.void))
      yield* Effect.sleep("10 seconds")
      const hadStopped = stop.pollUnsafe() !== undefined
      yield* engine.mayFinish.open
      yield* Fiber.join(stop)
      assert.isFalse(hadStopped)
    }).pipe(withVirtualTime)
  )
})

const turnOfB = (isRunning, more = {}) => ({
  isRunning,
  by: "test",
  progress: { done: [], left: ["b"], inTurn: ["b"], ...more }
})

describe("a server in its turn", () => {
  it.effect("is promoted neither by the agents nor by hand, until its turn has ended", () =>
    Effect.gen(function* () {
      const { engine, explain, promote, storeRestart } = yield* start([primaries], "act")
      yield* storeRestart(turnOfB(true))
      yield* Effect.sleep("20 seconds")
      assert.include((yield* explain("main")).waitsFor, "b is being restarted")
      const refusal = yield* Effect.flip(promote({ group: "main", to: "b" }, operator))
      assert.include(refusal.detail, "b is being restarted")
      yield* storeRestart(turnOfB(false, { started: { node: "b" } }))
      yield* Effect.sleep("10 seconds")
      assert.strictEqual(engine.attempts, 0, "its command has begun, so it may still go down")
      yield* storeRestart(turnOfB(false))
      yield* Effect.sleep("5 seconds")
      assert.strictEqual(engine.leader, "b")
    }).pipe(withVirtualTime)
  )

  it.effect("waits for a failover that began before its turn", () =>
    Effect.gen(function* () {
      const { engine, promote, storeRestart, turns } = yield* start([primaries], "advise")
      engine.mayFinish.closeUnsafe()
      const failover = yield* Effect.forkChild(promote({ group: "main", to: "b" }, operator))
      yield* eventually(
        Effect.sync(() => engine.attempts),
        Boolean
      )
      yield* storeRestart(turnOfB(true))
      const during = yield* turns.obstacle
      yield* Effect.andThen(engine.mayFinish.open, Fiber.join(failover))
      assert.deepStrictEqual([during, yield* turns.obstacle], ["main is failing over to b", undefined])
    }).pipe(withVirtualTime)
  )
})

it.effect("no failover begins while the engine could choose a replica that only check shows to be unfit", () =>
  Effect.gen(function* () {
    const { engine, stepDown } = yield* start([primaries], "act")
    engine.faults = [{ code: "x.user", level: "problem", members: ["c"], summary: "no user", impairs: "copy" }]
    yield* Effect.sleep("12 seconds")
    assert.include((yield* Effect.flip(stepDown({ node: "a" }, operator))).detail, "c cannot stand in: no user")
    assert.strictEqual(engine.attempts, 0)
  }).pipe(withVirtualTime)
)
