// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off
import { assert, describe, it } from "@effect/vitest"
import { Cause, Clock, Context, Cron, Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"

import { Election, LeaderLease, LeaseStore } from "../src/index.ts"
import { JobInterrupted, scheduledJob, ScheduledJobs } from "../src/ScheduledJobs.ts"
import { TestCluster } from "../src/testing/index.ts"

class Printer extends Context.Service<Printer, { isOpen: boolean }>()(
  "@coterie/election/test/ScheduledJobs.long.test/Printer"
) {}

const printer = Layer.effect(
  Printer,
  Effect.acquireRelease(
    Effect.sync(() => ({ isOpen: true })),
    (own) => Effect.sync(() => (own.isOpen = false))
  )
)
const jobsOf = (self: string) => ScheduledJobs.layerOnStore({ name: "shop", self, handOver: "3 seconds" })
const shared = Effect.provide([LeaseStore.layerMemory, Logger.layer([])])
const second = Effect.map(Clock.currentTimeMillis, (millis) => Math.floor(millis / 1000))

/** Each node has the job, which is due at every full minute. Returns at a full minute plus 30 s. */
const start = Effect.fnUntraced(function* (job, { nodes, ...options } = {}) {
  const layer = (node) =>
    scheduledJob({ name: "report", cron: "* * * * *", ...options }, job(node)).pipe(
      Layer.provide(printer),
      Layer.provideMerge(jobsOf(node))
    )
  const cluster = yield* TestCluster.make({ layer, nodes })
  yield* cluster.advance(30_000 - ((yield* Clock.currentTimeMillis) % 60_000))
  return {
    cluster,
    status: (node) =>
      cluster.run(
        node,
        ScheduledJobs.use(({ status }) => status("report"))
      )
  }
})

describe("a scheduled job", () => {
  it.effect("runs once at each tick with a rising token, although the process that ran it crashes", () =>
    Effect.gen(function* () {
      const runs = []
      const { cluster, status } = yield* start((node) =>
        Effect.gen(function* () {
          runs.push({ node, at: (yield* second) % 60, term: (yield* LeaderLease).term })
        })
      )
      yield* cluster.advance("1 minute")
      yield* cluster.crash(runs[0].node)
      yield* cluster.advance("2 minutes")
      assert.deepStrictEqual(
        runs.map(({ at }) => at),
        [0, 0, 0]
      )
      assert.isTrue(runs[0].term < runs[1].term && runs[1].term < runs[2].term)
      assert.deepInclude(yield* status(runs[2].node), { outcome: "succeeded", ranOn: runs[2].node })
    }).pipe(shared)
  )

  it.effect.each([
    ["fails", Effect.fail(new JobInterrupted({ job: "other" })), {}, "the job other"],
    ["dies", Effect.die(new Error("no paper")), {}, "no paper"],
    ["outlasts its timeout", Effect.never, { timeout: "2 seconds" }, "timeout"]
  ])("that %s is recorded as failed, and runs at the next tick", ([, job, options, error]) =>
    Effect.gen(function* () {
      let runs = 0
      const { cluster, status } = yield* start(() => Effect.suspend(() => (runs++, job)), options)
      yield* cluster.advance("2 minutes")
      const last = yield* status("a")
      assert.deepStrictEqual([runs, last.outcome, last.error.includes(error)], [2, "failed", true])
    }).pipe(shared)
  )

  it.effect.each([
    [2000, "Success"],
    [50_000, "Failure"]
  ])("of %i ms ends in a stop with %s, while its services are open", ([millis, expected]) =>
    Effect.gen(function* () {
      const ends = []
      const note = (exit) => Printer.useSync(({ isOpen }) => ends.push([exit._tag, isOpen]))
      const { cluster } = yield* start(() => Effect.onExit(Effect.sleep(millis), note), { nodes: ["a"] })
      yield* Effect.andThen(cluster.advance(30_500), cluster.stop("a"))
      assert.deepStrictEqual(ends, [[expected, true]])
    }).pipe(shared)
  )

  it.effect("sees its program's election, and not that of its tick", () =>
    Effect.gen(function* () {
      const seen = []
      const { cluster } = yield* start(() => Election.useSync((election) => seen.push(election)), { nodes: ["a"] })
      yield* cluster.advance("1 minute")
      assert.strictEqual(
        seen[0],
        yield* cluster.run(
          "a",
          Election.useSync((election) => election)
        )
      )
    }).pipe(shared)
  )

  it.effect.each([
    ["UTC", "0 3 * * *", 3],
    ["UTC", Cron.parseUnsafe("0 3 * * *"), 3],
    ["its own time zone", Cron.parseUnsafe("0 3 * * *", "Europe/Berlin"), 2]
  ])("is due in %s", ([, cron, hour]) =>
    Effect.gen(function* () {
      const { TZ } = process.env
      process.env["TZ"] = "Asia/Tokyo"
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => (TZ === undefined ? delete process.env["TZ"] : (process.env["TZ"] = TZ)))
      )
      const hours = []
      const job = Effect.map(second, (now) => hours.push(Math.floor(now / 3600)))
      yield* Layer.build(Layer.provide(scheduledJob({ name: "report", cron }, job), jobsOf("a")))
      yield* TestClock.adjust("4 hours")
      assert.deepStrictEqual(hours, [hour])
    }).pipe(shared)
  )

  it.effect.each([
    [{ cron: "every day" }, "cron must be"],
    [{ cron: "0 0 30 2 *" }, "cron must be"],
    [{ name: "a b" }, "name"],
    [{ timeOut: "1s" }, "timeOut"],
    [{ catchUp: "yes" }, "catchUp"]
  ])("with %j is refused at the start", ([options, message]) =>
    Effect.gen(function* () {
      const layer = Layer.provide(
        scheduledJob({ name: "report", cron: "* * * * *", ...options }, Effect.void),
        jobsOf("a")
      )
      assert.match(
        Cause.pretty((yield* Effect.exit(Layer.build(layer))).cause),
        new RegExp(`OptionInvalid.*${message as string}`)
      )
    }).pipe(shared)
  )
})

const minute = 60_000
const hour = 3_600_000

/** Starts a process whose time of day the test can set. `runs` has that time for each run. */
const startAlone = Effect.fnUntraced(function* (options, world = { runs: [], aheadMillis: 0 }) {
  const real = yield* Clock.Clock
  const millis = () => real.currentTimeMillisUnsafe() + world.aheadMillis
  // oxlint-disable-next-line typescript/no-misused-spread -- a TestClock has its methods as own properties
  const clock = { ...real, currentTimeMillisUnsafe: millis, currentTimeMillis: Effect.sync(millis) }
  const job = Effect.sync(() => world.runs.push(new Date(millis()).toISOString().slice(8, 16)))
  const layer = Layer.provideMerge(scheduledJob({ name: "report", ...options }, job), jobsOf("a"))
  const services = yield* Effect.provideService(Layer.build(layer), Clock.Clock, clock)
  return Object.assign(world, { run: Effect.provide(Context.add(services, Clock.Clock, clock)) })
})

const pass = (millis, step = 5000) =>
  Effect.forEach(Array.from({ length: millis / step }), () => TestClock.adjust(step))

describe("after the clock is set", () => {
  it.effect.each([
    ["back", -2 * hour],
    ["forward", 2 * hour]
  ])("%s, a job goes on within a minute", ([, change]) =>
    Effect.gen(function* () {
      yield* TestClock.setTime(5 * hour)
      const world = yield* startAlone({ cron: "*/30 * * * * *" })
      yield* pass(65_000)
      world.aheadMillis = change
      world.runs.length = 0
      yield* pass(minute)
      assert.isAtLeast(world.runs.length, 1)
      world.runs.length = 0
      yield* pass(5 * minute)
      assert.lengthOf(world.runs, 10)
    }).pipe(shared)
  )

  it.effect("back, a call of runOnce waits no longer for a lease that is held, and the next call runs", () =>
    Effect.gen(function* () {
      yield* TestClock.setTime(5 * hour)
      const world = yield* startAlone({ cron: "0 0 1 1 *" })
      const once = (job) => world.run(ScheduledJobs.use((jobs) => jobs.runOnce({ name: "sum", period: "1m" }, job)))
      yield* Effect.forkChild(once(Effect.sleep(3 * minute)))
      yield* pass(minute, 500)
      const waiting = yield* Effect.forkChild(once(Effect.void))
      yield* pass(1000, 500)
      world.aheadMillis = -2 * hour
      yield* pass(90_000, 500)
      assert.strictEqual(waiting.pollUnsafe()?.value, "skipped")
      yield* pass(minute, 500)
      const next = yield* Effect.forkChild(once(Effect.void))
      yield* pass(2000, 500)
      assert.strictEqual(next.pollUnsafe()?.value, "here")
    }).pipe(shared)
  )
})

it.effect.each([
  ["30 2 * * *", ["31T00:30", "31T01:30"]],
  ["0,55 2 * * *", ["31T00:00", "31T00:55", "31T01:00", "31T01:55"]]
])("a Cron of %s that names both of a repeated hour runs all its ticks, once", ([expression, expected]) =>
  Effect.gen(function* () {
    yield* TestClock.setTime(Date.parse("2027-10-30T23:59:00Z"))
    const cron = Cron.parseUnsafe(expression, "Europe/Berlin", { onDstOverlap: "both" })
    const world = yield* startAlone({ cron })
    yield* startAlone({ cron }, world)
    yield* pass(3 * hour, 20_000)
    assert.deepStrictEqual(world.runs, expected)
  }).pipe(shared)
)

describe("a job that catches up", () => {
  /** 1 January 1970 was a Thursday. */
  const weekdays = "0 3 * * 1-5"
  const day = 24 * hour
  const runFrom = (millis, options, world) =>
    Effect.scoped(
      Effect.all([
        TestClock.setTime(millis),
        startAlone({ cron: weekdays, ...options }, world),
        startAlone({ cron: weekdays, ...options }, world),
        pass(2 * minute)
      ])
    )

  it.effect.each([
    ["runs once after several missed ticks", 6.5 * day, true, ["07T12:00"]],
    ["runs Friday's tick on Sunday", 3.5 * day, true, ["04T12:00"]],
    ["does not run if it has missed nothing", 0.9 * day, true, []],
    ["is not the default", 6.5 * day, undefined, []]
  ])("%s", ([, restartMillis, catchUp, expected]) =>
    Effect.gen(function* () {
      const world = { runs: [], aheadMillis: 0 }
      yield* runFrom(3 * hour - minute, { catchUp }, world)
      yield* runFrom(restartMillis, { catchUp }, world)
      yield* runFrom(restartMillis + hour, { catchUp }, world)
      assert.deepStrictEqual(world.runs, ["01T03:00"].concat(expected))
    }).pipe(shared)
  )

  it.effect("runs the latest tick after its machine has slept", () =>
    Effect.gen(function* () {
      const world = yield* startAlone({ cron: weekdays, catchUp: true })
      yield* pass(minute)
      world.aheadMillis = 3.5 * day
      yield* pass(minute)
      assert.deepStrictEqual(world.runs, ["04T12:01"])
    }).pipe(shared)
  )
})

it.live("runOnce fails with its job's error, or says that the job was interrupted", () =>
  Effect.gen(function* () {
    const { runOnce } = yield* ScheduledJobs
    const tick = { name: "report", period: "1h" }
    assert.strictEqual(yield* Effect.flip(runOnce(tick, Effect.fail("no paper"))), "no paper")
    assert.strictEqual(yield* runOnce(tick, Effect.void), "elsewhere")
    assert.instanceOf(yield* Effect.flip(runOnce({ ...tick, now: true, timeout: 50 }, Effect.never)), JobInterrupted)
  }).pipe(
    Effect.provide(
      Layer.provideMerge(ScheduledJobs.layer({ store: "sqlite::memory:", name: "shop" }), Logger.layer([]))
    )
  )
)
