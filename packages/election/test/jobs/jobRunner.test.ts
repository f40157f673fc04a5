/** The jobs of several processes on one store in memory, with faults, on `TestClock`. */
import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect, Fiber, Logger, Metric } from "effect"
import { TestClock } from "effect/testing"

import { Unavailable } from "../../src/ConsensusGroups.ts"
import { makeJobRunner } from "../../src/jobs/jobRunner.ts"
import { readJobStatus } from "../../src/jobs/jobStatus.ts"
import { LeaseStore, LeaseStoreError } from "../../src/stores/LeaseStore.ts"

const lease = Duration.seconds(10)
const handOver = Duration.seconds(10)
const minute = Duration.minutes(1)
const down = Effect.fail(
  new LeaseStoreError({ store: "memory", operation: "read", reason: new Unavailable({ detail: "down" }) })
)

/** In small steps, so that what one timer starts runs before the next timer. */
const pass = (seconds) => Effect.repeat(TestClock.adjust(100), { times: Math.round(10 * seconds) - 1 })

const makeWorld = Effect.fnUntraced(function* (warnings: Array<string>) {
  const store = yield* LeaseStore
  const runs = []
  const calls = []
  /** `fault(operation, call)` of the result stands between the process and the store. */
  const start = Effect.fnUntraced(function* (self: string) {
    const link = { fault: (_, call) => call }
    const through =
      (operation, call) =>
      (...given): Effect.Effect<never, LeaseStoreError> =>
        Effect.suspend(() => (calls.push(operation), link.fault(operation, call(...given))))
    const own: LeaseStore["Service"] = {
      ...store,
      ...Object.fromEntries(["read", "takeOver", "renew", "release"].map((name) => [name, through(name, store[name])])),
      notes: {
        read: through("readNote", (...given) => store.notes.read(...given)),
        write: through("writeNote", (...given) => store.notes.write(...given))
      }
    }
    const runner = yield* Effect.provideService(makeJobRunner({ self, lease, handOver }), LeaseStore, own)
    const tick = ({ job = () => Effect.void, name = "app.report", period = minute, timeout } = {}) =>
      runner
        .runOnce(
          name,
          period,
          (leading) =>
            Effect.flatMap(Clock.currentTimeMillis, (atMillis) => (runs.push({ self, name, atMillis }), job(leading))),
          { timeout }
        )
        .pipe(Effect.forkDetach({ startImmediately: true }))
    return Object.assign(link, { tick, stop: Effect.forkDetach(runner.stop, { startImmediately: true }) })
  })
  const status = Effect.fnUntraced(function* (name = "app.report") {
    const reading = yield* Effect.forkChild(readJobStatus(name, lease))
    while (reading.pollUnsafe() === undefined) yield* pass(0.1)
    return yield* Fiber.join(reading)
  })
  return { a: yield* start("a"), b: yield* start("b"), calls, runs, status, store, warnings }
})

const inWorld = (body) => () => {
  const warnings = []
  const logger = Logger.make(({ logLevel, message: [text, fields] }) => {
    if (logLevel !== "Info") warnings.push(`${text}${fields?.reason === undefined ? "" : `: ${fields.reason}`}`)
  })
  return Effect.flatMap(makeWorld(warnings), Effect.fnUntraced(body)).pipe(
    Effect.provide([LeaseStore.layerMemory, Logger.layer([logger])])
  )
}

/** The results of the calls; undefined for a call that has not returned. */
const results = (...fibers) => fibers.map((fiber) => fiber.pollUnsafe()?.value)
const takes = (seconds) => ({ job: () => Effect.sleep(1000 * seconds) })
const untilAborted = ({ signal }) =>
  Effect.callback((resume) => signal.addEventListener("abort", () => resume(Effect.void)))
const crash = (process) => void (process.fault = () => Effect.never)

it.effect(
  "one process runs a tick, the other returns while it runs, and between ticks nothing calls the store",
  inWorld(function* ({ a, b, calls, runs, status, warnings }) {
    const ticks = [yield* a.tick(takes(20)), yield* b.tick(takes(20))]
    yield* pass(0.2)
    assert.deepStrictEqual(results(...ticks), [undefined, "elsewhere"])
    assert.deepInclude(yield* status(), { outcome: "running", ranOn: "a", lastSuccess: null })
    yield* pass(20)
    assert.deepStrictEqual(results(...ticks), ["here", "elsewhere"])
    assert.deepInclude(yield* status(), {
      outcome: "succeeded",
      durationMillis: 20_000
    })
    calls.length = 0
    yield* TestClock.adjust("1 hour")
    assert.deepStrictEqual([calls, runs.length, warnings], [[], 1, []])
  })
)

it.effect(
  "a run takes five round trips to the store",
  inWorld(function* ({ a, status }) {
    const moments = new Set()
    a.fault = (_, call) => Effect.flatMap(Clock.currentTimeMillis, (now) => (moments.add(now), Effect.delay(call, 10)))
    const tick = yield* a.tick()
    yield* Effect.repeat(TestClock.adjust(10), { times: 9 })
    assert.deepStrictEqual([results(tick), moments.size], [["here"], 5])
    assert.deepInclude(yield* status(), { outcome: "succeeded" })
  })
)

it.effect(
  "a long job holds up its own next tick, and no other job",
  inWorld(function* ({ a, b, runs }) {
    yield* a.tick(takes(70))
    yield* TestClock.adjust(minute)
    yield* Effect.all([b.tick(), a.tick(), b.tick({ name: "app.mail" })])
    yield* pass(12)
    assert.deepStrictEqual(
      runs.map(({ atMillis, name }) => [name, Math.floor(atMillis / 1000)]),
      [
        ["app.report", 0],
        ["app.mail", 60],
        ["app.report", 70]
      ]
    )
  })
)

it.effect(
  "warns of each tick that a long run outlasts, and does not pile up elections for them",
  inWorld(function* ({ a, b, runs, warnings }) {
    const period = Duration.seconds(1)
    yield* a.tick({ ...takes(30), period })
    const ticks = []
    for (let second = 1; second <= 8; second++) ticks.push(yield* Effect.andThen(pass(1), b.tick({ period })))
    yield* pass(2)
    assert.lengthOf(
      results(...ticks).filter((result) => result === undefined),
      1
    )
    yield* pass(3)
    assert.deepStrictEqual(new Set(results(...ticks)), new Set(["skipped"]))
    assert.lengthOf(warnings, ticks.length)
    for (const warning of warnings) assert.match(warning, /skipped: .*previous run may still hold/)
    assert.lengthOf(runs, 1)
  })
)

it.effect(
  "takes over a job's very first tick if the winner dies before recording it",
  inWorld(function* ({ a, b, runs }) {
    a.fault = (operation, call) => Effect.tap(call, () => Effect.sync(() => operation === "takeOver" && crash(a)))
    yield* a.tick()
    yield* pass(0.1)
    const tick = yield* b.tick()
    yield* pass(11)
    assert.deepStrictEqual([results(tick), runs.map(({ self }) => self)], [["here"], ["b"]])
  })
)

it.effect(
  "does not repeat a run that a crash interrupted, and runs again although the period is shorter than the lease",
  inWorld(function* ({ a, b, runs, status }) {
    const period = Duration.seconds(2)
    yield* a.tick({ job: () => Effect.never, period })
    yield* pass(0.1)
    crash(a)
    const late = yield* b.tick({ period })
    assert.deepInclude(yield* status(), { outcome: "interrupted", ranOn: "a" })
    for (let tick = 1; tick <= 7; tick++) yield* Effect.andThen(b.tick({ period }), pass(2))
    assert.deepStrictEqual(results(late), ["elsewhere"])
    assert.strictEqual(runs.at(-1).self, "b")
  })
)

for (const [what, answer] of [
  ["is slow", (epoch) => Effect.delay(Effect.succeed(epoch), 1000)],
  ["is lost", () => Effect.delay(down, 1000)]
])
  it.effect(
    `releases a lease that it took in vain, if the store's answer ${String(what)}`,
    inWorld(function* ({ a, b, store }) {
      yield* Effect.andThen(a.tick(), pass(0.1))
      // b reads the record just before a writes it, and the lease just after a has released it.
      let isStale = true
      b.fault = (operation, call) => {
        if (operation === "takeOver") return Effect.flatMap(call, answer)
        return operation === "readNote" && isStale ? ((isStale = false), Effect.undefined) : call
      }
      const tick = yield* b.tick()
      yield* pass(2)
      assert.deepStrictEqual(results(tick), ["elsewhere"])
      assert.deepInclude(yield* store.read("app.report"), { holder: undefined, epoch: 100 })
    })
  )

it.effect(
  "tries a release again",
  inWorld(function* ({ a, store }) {
    let failures = 1
    a.fault = (operation, call) => (operation === "release" && failures-- > 0 ? down : call)
    yield* a.tick()
    yield* pass(1)
    assert.deepInclude(yield* store.read("app.report"), { holder: undefined })
  })
)

it.effect(
  "runs a tick whose record was written although the answer was lost",
  inWorld(function* ({ a, runs }) {
    let failures = 1
    a.fault = (operation, call) => (operation === "writeNote" && failures-- > 0 ? Effect.andThen(call, down) : call)
    const tick = yield* a.tick()
    yield* pass(1)
    assert.deepStrictEqual([results(tick), runs.length], [["here"], 1])
  })
)

for (const result of ["elsewhere", "skipped"])
  it.effect(
    `a process that was cut off until the next tick had run learns "${result}"`,
    inWorld(function* ({ a, b, warnings }) {
      const period = Duration.seconds(2)
      b.fault = () => down
      const tick = yield* b.tick({ period })
      if (result === "elsewhere") yield* a.tick({ period })
      yield* pass(2)
      yield* Effect.andThen(a.tick({ period }), pass(0.5))
      b.fault = (_, call) => call
      yield* pass(1)
      assert.deepStrictEqual(results(tick), [result])
      assert.strictEqual(
        warnings.some((line) => line.includes("a later tick has run")),
        result === "skipped"
      )
    })
  )

it.effect(
  "a job that ignores the loss of its lease does not overlap with its next tick in that process",
  inWorld(function* ({ a, runs, store, warnings }) {
    const period = Duration.seconds(20)
    const first = yield* a.tick({ ...takes(25), period })
    yield* pass(0.1)
    a.fault = () => down
    yield* pass(15)
    yield* store.release("app.report", yield* store.read("app.report"))
    // Only the next tick reaches the store, and wins the lease.
    let isFirst = true
    a.fault = (operation, call) => (operation === "takeOver" && isFirst ? ((isFirst = false), Effect.never) : call)
    yield* pass(1)
    yield* a.tick({ period })
    yield* pass(11)
    assert.deepStrictEqual(results(first), ["here"])
    assert.include(warnings, "the job was interrupted")
    assert.deepStrictEqual(
      runs.map(({ atMillis }) => Math.floor(atMillis / 1000)),
      [0, 25]
    )
  })
)

it.effect(
  "a job counts as run even if its outcome cannot be recorded",
  inWorld(function* ({ a, warnings }) {
    const full = () =>
      Effect.sync(() => void (a.fault = (operation, call) => (operation === "writeNote" ? down : call)))
    const tick = yield* a.tick({ job: full })
    yield* pass(11)
    assert.deepStrictEqual([results(tick), warnings], [["here"], ["the job's outcome could not be recorded"]])
  })
)

it.effect(
  "a stop lets a job finish, aborts another after handOver, and leaves new ticks to other processes",
  inWorld(function* ({ a, b, status, warnings }) {
    yield* Effect.all([a.tick(takes(5)), a.tick({ name: "app.long", job: untilAborted })])
    const stopped = yield* a.stop
    const late = [yield* a.tick({ name: "app.mail" }), yield* a.tick({ name: "app.own" })]
    yield* b.tick({ name: "app.mail" })
    yield* pass(9)
    assert.deepStrictEqual([results(...late), stopped.pollUnsafe()], [["elsewhere", "skipped"], undefined])
    yield* pass(1.5)
    assert.isDefined(stopped.pollUnsafe())
    assert.deepStrictEqual(
      [(yield* status()).outcome, (yield* status("app.long")).outcome],
      ["succeeded", "interrupted"]
    )
    assert.match(warnings.join("\n"), /^the job was skipped: this process is stopping.*\nthe job was interrupted$/)
  })
)

it.effect(
  "a stop does not wait for a run elsewhere",
  inWorld(function* ({ a, b }) {
    yield* a.tick(takes(100))
    yield* TestClock.adjust(minute)
    const tick = yield* b.tick()
    const stopped = yield* b.stop
    yield* pass(1.5)
    assert.deepStrictEqual([results(tick), stopped.pollUnsafe()?._tag], [["skipped"], "Success"])
  })
)

it.effect(
  "a stop gives up a job that ignores its signal, and leaves its lease to expire",
  inWorld(function* ({ a, store, warnings }) {
    yield* a.tick({ job: () => Effect.never })
    const stopped = yield* a.stop
    yield* pass(21)
    assert.isDefined(stopped.pollUnsafe())
    assert.deepStrictEqual(warnings, ["the job ignores its signal, and is no longer waited for"])
    assert.match((yield* store.read("app.report")).holder, /^a#/)
  })
)

it.effect.each([
  ["repeats a read that timed out", ["Command timed out"], "Success", 2],
  ["gives up before its time is over", Array(9).fill("Command timed out"), "Failure", 4],
  ["fails at once if the store refuses connections", ["ECONNREFUSED"], "Failure", 1]
])("the status %s", ([, details, ending, reads]) =>
  Effect.gen(function* () {
    let count = 0
    const read = Effect.fnUntraced(function* () {
      const detail = details[count++]
      if (detail === undefined) return undefined
      yield* Effect.sleep(2000)
      const reason = new Unavailable({ detail })
      return yield* new LeaseStoreError({ store: "memory", operation: "readNote", reason })
    })
    const store = yield* LeaseStore
    const reading = yield* readJobStatus("app.report", lease).pipe(
      Effect.provideService(LeaseStore, { ...store, notes: { ...store.notes, read } }),
      Effect.forkChild
    )
    yield* pass(10)
    assert.deepStrictEqual([reading.pollUnsafe()?._tag, count], [ending, reads])
  }).pipe(Effect.provide(LeaseStore.layerMemory))
)

it.effect(
  "jobs that wait for their leases poll at the same moments",
  inWorld(function* ({ a, b }) {
    const names = ["app.one", "app.two", "app.three"]
    for (const name of names) yield* a.tick({ ...takes(100), name })
    yield* TestClock.adjust(minute)
    for (const name of names) yield* Effect.andThen(b.tick({ name }), pass(0.2))
    yield* pass(1)
    const moments = []
    b.fault = (_, call) => Effect.flatMap(Clock.currentTimeMillis, (now) => (moments.push(now), call))
    yield* pass(5)
    assert.deepStrictEqual([moments.length, new Set(moments).size], [60, 10])
  })
)

it.effect(
  "a job that ignores its timeout shows as failed at once, and keeps its lease for handOver",
  inWorld(function* ({ a, status, store, warnings }) {
    const tick = yield* a.tick({ job: () => Effect.never, timeout: Duration.seconds(2) })
    yield* pass(3)
    assert.deepInclude(yield* status(), {
      outcome: "failed",
      error: "the job did not end within its timeout of 2s"
    })
    assert.match((yield* store.read("app.report")).holder, /^a#/)
    yield* pass(10)
    assert.strictEqual(tick.pollUnsafe()?._tag, "Failure")
    assert.deepInclude(yield* store.read("app.report"), { holder: undefined })
    assert.deepStrictEqual(warnings, ["the job ignores its signal, and is no longer waited for", "the job failed"])
  })
)

it.effect(
  "a manual run waits about one lease for a running job, and never starts beside it",
  inWorld(function* ({ a, b, runs, status, warnings }) {
    const now = { period: Duration.zero }
    yield* Effect.andThen(a.tick(takes(20)), pass(0.1))
    const refused = yield* b.tick(now)
    yield* pass(15)
    const waiting = yield* b.tick({ ...now, ...takes(30) })
    yield* pass(6)
    assert.deepStrictEqual(results(refused, waiting), ["skipped", undefined])
    assert.match(warnings.join(), /^the job was skipped: another run has held the job's lease for 1\d\.\d s$/)
    assert.isAtLeast(runs[1].atMillis, 20_000)
    assert.deepInclude(yield* status(), { outcome: "running", ranOn: "b" })
  })
)

it.effect.each([
  [
    "runs once in a period for interval timers that tick at different moments",
    [0, 20, 40],
    [0, 40, 100, 160, 220, 280]
  ],
  ["runs each tick of clocks that differ by less than half a period", [0, 10, 29], [0, 60, 149, 180, 240]]
])("%s", ([, offsets, seconds]) =>
  inWorld(function* ({ a, b, runs, warnings }) {
    for (let second = 0; second < 300; second++) {
      // The earliest caller misses a tick, so a late run comes before a punctual one.
      if (offsets.includes(second % 60) && second !== 120 && second !== 130) yield* (second % 60 === 0 ? a : b).tick()
      yield* TestClock.adjust("1 second")
    }
    assert.deepStrictEqual([runs.map(({ atMillis }) => Math.floor(atMillis / 1000)), warnings], [seconds, []])
  })()
)

it.effect(
  "reads the ticks again after a wait for the lease, since an emptied store repeats their versions",
  inWorld(function* ({ a, b, runs, store }) {
    yield* Effect.andThen(a.tick(takes(70)), TestClock.adjust(minute))
    const tick = yield* b.tick()
    yield* pass(9.9)
    // From its takeover on, b finds that another process has recorded its tick, under the version that b has read.
    const { version } = yield* store.notes.read("app.report", "jobs")
    const text = JSON.stringify({
      version: 1,
      ticks: [{ job: "app.report", atMillis: 60_000, periodMillis: 60_000, id: "c#1" }]
    })
    let hasLease = false
    b.fault = (operation, call) => {
      hasLease ||= operation === "takeOver"
      return hasLease && operation === "readNote" ? Effect.succeed({ version, text }) : call
    }
    yield* pass(2)
    assert.deepStrictEqual([results(tick), runs.length], [["elsewhere"], 1])
  })
)

it.effect(
  "a job's check fails once its run has ended",
  inWorld(function* ({ a }) {
    let kept
    yield* a.tick({ job: (leading) => Effect.sync(() => (kept = leading).check()) })
    yield* pass(0.1)
    assert.throws(() => kept.check(), /no longer leads/)
  })
)

it.effect("a tick shows in the metrics neither as a leader nor as the end of an election's loop", () =>
  inWorld(function* ({ a }) {
    yield* Effect.andThen(a.tick(), pass(0.1))
    const ids = (yield* Metric.snapshot).map(({ id }) => id)
    assert.isEmpty(ids.filter((id) => id.startsWith("election_") || id === "lease_election_up"))
  })().pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
)
