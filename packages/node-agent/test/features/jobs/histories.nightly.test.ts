// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off
/** What docs/guarantees.md promises of jobs, for the feature `scheduledJobs` under seeded faults. */
import { rmSync } from "node:fs"
import { join } from "node:path"

import { LeaderLease } from "@coterie/election"
import { scheduledJob } from "@coterie/election/ScheduledJobs"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Layer, Logger, Random, Schedule } from "effect"

import { defineFeature, makeAgent } from "../../../src/compose.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { lease } from "../../../src/features/lease/feature.ts"
import { scheduledJobs } from "../../../src/features/scheduledJobs/feature.ts"
import { TestCluster } from "../../../src/testing/TestCluster.ts"

/** Among voters, d has no vote. */
const nodes = ["a", "b", "c", "d"]

const jobs = [
  { name: "short", seconds: 3, takes: 200 },
  { name: "long", seconds: 10, takes: 7000 }
]

/** The time is read before the check, so a run has held its lease from `from` to `heldAt`. */
const runOf = (runs, node, { name, takes }) =>
  Effect.gen(function* () {
    const { check, token } = yield* LeaderLease
    const from = yield* Clock.currentTimeMillis
    const run = { job: name, node, token, from, heldAt: from, isDone: false }
    runs.push(run)
    const beat = Effect.flatMap(Clock.currentTimeMillis, (now) => Effect.map(check, () => (run.heldAt = now)))
    yield* Effect.forkScoped(Effect.repeat(Effect.ignore(beat), Schedule.spaced(200)))
    yield* Effect.sleep(takes)
    run.isDone = true
  })

const makeHistory = Effect.fnUntraced(function* (strategy, seed) {
  const history = { runs: [], logs: [], faults: [] }
  const folders = new Map()
  const mine = defineFeature({
    name: "mine",
    layer: ({ cluster, node }) => {
      folders.set(node.id, join(node.stateFolder, cluster, node.id))
      return Layer.mergeAll(
        ...jobs.map((job) =>
          scheduledJob({ name: job.name, cron: `*/${job.seconds} * * * * *` }, runOf(history.runs, node.id, job))
        )
      )
    }
  })
  const logger = Logger.map(Logger.formatStructured, ({ message }) => void history.logs.push([message].flat()))
  const agent = makeAgent([drain, lease, scheduledJobs, mine])
  const cluster = yield* TestCluster.make({ agent, nodes, seed, config: { election: { strategy } } }).pipe(
    Effect.provideService(Logger.CurrentLoggers, new Set([logger]))
  )
  const start = (node) => Effect.provideService(cluster.start(node), Logger.CurrentLoggers, new Set([logger]))
  const wait = (seconds) => Effect.flatMap(Random.nextIntBetween(1, seconds * 1000), cluster.advance)
  const during = (begin, end) => Effect.all([begin, wait(20), end])
  const wipe = (node) => Effect.sync(() => rmSync(join(folders.get(node), "notes"), { recursive: true, force: true }))
  const faults = {
    crash: (node) => during(cluster.crash(node), start(node)),
    kill: (node) => during(cluster.kill(node), start(node)),
    wipe: (node) => during(cluster.crash(node), Effect.andThen(wipe(node), start(node))),
    stop: (node) => during(cluster.stop(node), start(node)),
    pause: (node) => during(cluster.pause(node), cluster.resume(node)),
    isolate: (node) => during(cluster.partition([node]), cluster.heal),
    split: (node) => during(cluster.partition([node, node === "d" ? "a" : "d"]), cluster.heal),
    drain: Effect.fnUntraced(function* (node, fault) {
      const other = nodes.find((id) => id !== node)
      const { exitCode, stderr } = yield* cluster.command(other, `drain ${node} --wait`)
      assert.strictEqual(exitCode, 0, stderr)
      fault.emptyFrom = yield* Clock.currentTimeMillis
      yield* Effect.all([wait(5), cluster.stop(node), start(node), wait(10)])
      fault.emptyUntil = yield* Clock.currentTimeMillis
      yield* cluster.command(other, `undrain ${node}`)
    })
  }
  yield* cluster.until(Effect.sync(() => history.runs.some(isLong)))
  for (const kind of yield* Random.shuffle(Object.keys(faults))) {
    // Half of the faults begin within milliseconds of a tick, when its writes are under way.
    const toTick = 10_000 - ((yield* Clock.currentTimeMillis) % 10_000)
    yield* cluster.advance(toTick + (yield* Random.nextIntBetween(0, (yield* Random.nextBoolean) ? 10 : 7000)))
    const [node] = yield* Random.shuffle([yield* cluster.leader, history.runs.findLast(isLong).node])
    const fault = { kind, node, from: yield* Clock.currentTimeMillis }
    history.faults.push(fault)
    yield* faults[kind](node, fault)
    fault.until = yield* Clock.currentTimeMillis
    yield* cluster.advance("10 seconds")
  }
  yield* cluster.advance("40 seconds")
  return { ...history, until: yield* Clock.currentTimeMillis }
})

const isLong = ({ job }) => job === "long"

/** Returns each broken promise. */
function* judge({ faults, logs, runs: all, until }) {
  for (const { name, seconds } of jobs) {
    const period = seconds * 1000
    const lines = logs.filter(([, fields]) => fields?.job === `agent.${name}` && fields.due !== undefined)
    // Only the log has the tick of a run that started late, and a run that has crashed logs nothing.
    const tickOf = ({ from, token }) => {
      const due = lines.find(([, fields]) => fields.token === token)?.[1].due
      return Math.floor((due === undefined ? from : Date.parse(due)) / period)
    }
    const runs = all.filter(({ job }) => job === name)
    for (const [index, run] of runs.slice(1).entries()) {
      const before = runs[index]
      if (tickOf(run) <= tickOf(before)) yield ["a tick ran twice", before, run]
      if (run.from < before.heldAt) yield ["two runs overlap", before, run]
      if (run.token <= before.token) yield ["a token did not rise", before, run]
    }
    const ran = new Set(runs.map(tickOf))
    const skipped = new Set(
      lines.flatMap(([text, { due }]) => (text === "the job was skipped" ? [Math.floor(Date.parse(due) / period)] : []))
    )
    for (let tick = tickOf(runs[0]); (tick + 2) * period < until; tick++) {
      const at = tick * period
      const mayBeLost = faults.some(({ from, kind }) => isDeath(kind) && from >= at && from < at + period)
      const isCalm = faults.every((fault) => at + period < fault.from || at > fault.until + 20_000)
      if (!ran.has(tick) && (isCalm || !(skipped.has(tick) || mayBeLost))) yield ["a tick was lost", name, at]
    }
  }
  for (const run of all) {
    const overlaps = (from, to) => run.from < to && run.heldAt > from
    if (faults.some((fault) => fault.node === run.node && overlaps(fault.emptyFrom, fault.emptyUntil)))
      yield ["a drained agent ran a job", run]
    const isHit = faults.some(
      ({ from, kind, node, until: to }) =>
        run.from < to + 10_000 &&
        run.from + 7000 >= from &&
        (kind === "split" || (node === run.node && kind !== "drain" && kind !== "stop"))
    )
    if (!run.isDone && !isHit && run.from + 7000 < until) yield ["a run was interrupted", run]
  }
}

const isDeath = (kind) => ["crash", "kill", "wipe"].includes(kind)

const seeds = process.env["SEEDS"]?.split(",").map(Number) ?? [1]

describe.each(["voters", "store"])("with %s", (strategy) => {
  it.effect.each(seeds)(
    "jobs keep their promises under the faults of seed %i",
    (seed) =>
      Effect.map(Random.withSeed(makeHistory(strategy, seed), seed), (history) => {
        const broken = [...judge(history)].map((found) => JSON.stringify(found))
        assert.isEmpty(broken, [...broken, ...history.faults.map((fault) => JSON.stringify(fault))].join("\n"))
      }),
    400_000
  )
})
