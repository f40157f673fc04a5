/** `runOnce` through the handle, on a real SQLite file. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { freePorts, pollUntil } from "@coterie/tools-engines"
import { assert, expect, it, onTestFinished, vi } from "vitest"

import { joinElection, type LeaderHandle, type Leading, type LeadOptions } from "../../src/lead.ts"

const until = (condition: () => boolean) =>
  pollUntil(() => (condition() ? undefined : `not yet: ${String(condition)}`), { timeoutMillis: 60_000 })

const hour = 3_600_000
const report = { name: "report", period: hour }

const replicas = () => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-jobs-"))
  const handles = [] as Array<LeaderHandle>
  const runs = [] as Array<string>
  const warnings = [] as Array<string>
  const warn = (_: object, message: string) => warnings.push(message)
  vi.useFakeTimers({ toFake: ["Date"] })
  onTestFinished(async () => {
    vi.useRealTimers()
    await Promise.all(handles.map(({ stop }) => stop()))
    rmSync(folder, { recursive: true })
  })
  const start = async (self: string, options: LeadOptions = {}) => {
    const logger = { info: () => {}, warn, error: warn }
    const signal = new AbortController().signal
    const handle = await joinElection({
      store: `sqlite:${folder}/app.db`,
      lease: 8000,
      self,
      logger,
      signal,
      ...options
    })
    handles.push(handle)
    await until(() => options.peers !== undefined || handle.leader() !== undefined)
    return { ...handle, tick: (options = report) => handle.runOnce(options, () => runs.push(self)) }
  }
  const sql = (statement: string) => {
    using database = new DatabaseSync(join(folder, "app.db"), { timeout: 5000 })
    database.exec(statement)
  }
  return {
    folder,
    runs,
    sql,
    start,
    warnings,
    moveClock: (millis: number) => vi.setSystemTime(Date.now() + millis)
  }
}

it("runs each tick once, also when the successor's clock is late, and warns of nothing in a deploy", async () => {
  const { moveClock, runs, start, warnings } = replicas()
  const a = await start("a")
  const b = await start("b")
  await Promise.all([a.tick(), b.tick(), a.tick({ ...report, name: "mail" })])
  await a.stop()
  await until(() => b.leader() === "b")
  moveClock(0.4 * hour)
  await b.tick()
  assert.deepStrictEqual(runs, ["a", "a"])
  moveClock(0.6 * hour)
  await b.tick()
  await until(() => runs.length === 3)
  assert.deepStrictEqual([runs, warnings], [["a", "a", "b"], []])
})

it("catches up the tick that the leader missed, and logs its failure", async () => {
  const { moveClock, start, warnings } = replicas()
  const a = await start("a")
  const b = await start("b")
  await a.tick()
  moveClock(hour)
  const tokens: Array<number> = []
  await b.runOnce(report, ({ token }) => Promise.reject(new Error(String(tokens.push(token)))))
  await a.stop()
  await until(() => warnings.length > 0)
  assert.deepStrictEqual([tokens, warnings], [[2], ["a scheduled job failed"]])
})

it.each([
  ["without a record", false, /no record of it/],
  ["after a period", true, /was skipped/]
])("catches up nothing %s, and says so", async (_, hasRecord, warning) => {
  const { moveClock, runs, start, warnings } = replicas()
  const a = await start("a")
  const b = await start("b")
  if (hasRecord) await a.tick()
  moveClock(hour)
  await b.tick()
  if (hasRecord) moveClock(hour)
  await a.stop()
  await until(() => warnings.length > 0)
  assert.match(warnings.join(), warning)
  assert.notInclude(runs, "b")
})

it("is not blocked by a record from the future or a damaged one", async () => {
  const { moveClock, runs, sql, start, warnings } = replicas()
  const a = await start("a")
  await a.tick()
  moveClock(-24 * hour)
  await a.tick()
  sql("UPDATE coterie_lease SET holder = 'rubbish' WHERE name = 'leader#jobs'")
  await a.tick()
  await a.tick()
  assert.lengthOf(runs, 3)
  assert.match(warnings.join(), /in the future.*cannot be read/)
})

it("runs a job only once its tick is recorded, and does not repeat one that throws", async () => {
  const { runs, sql, start, warnings } = replicas()
  const a = await start("a")
  sql("CREATE TRIGGER full BEFORE INSERT ON coterie_lease BEGIN SELECT RAISE(ABORT, 'disk is full'); END")
  const failed = a.runOnce(report, () => Promise.reject(new Error(`run ${runs.push("a")}`))).catch(String)
  await until(() => warnings.some((line) => line.includes("cannot be recorded")))
  assert.isEmpty(runs)
  sql("DROP TRIGGER full")
  assert.strictEqual(await failed, "Error: run 1")
  await a.tick()
  assert.lengthOf(runs, 1)
})

/** Starts a job that ends when it is told to. */
const longJob = async ({ runOnce }: LeaderHandle) => {
  const started = Promise.withResolvers<Leading>()
  const ended = Promise.withResolvers<void>()
  void runOnce({ ...report, name: "long" }, (leading) => (started.resolve(leading), ended.promise))
  return { ...(await started.promise), end: ended.resolve }
}

it("lets a running job finish before it hands over, for handOver at most", async () => {
  const { moveClock, start, warnings } = replicas()
  const a = await start("a")
  const job = await longJob(a)
  const stopped = a.stop()
  await new Promise((resolve) => setTimeout(resolve, 200))
  job.check()
  assert.isFalse(job.signal.aborted)
  job.end()
  await stopped
  moveClock(hour)
  const b = await start("b", { handOver: 300 })
  const stuck = await longJob(b)
  await b.stop()
  await until(() => stuck.signal.aborted)
  assert.match(warnings.join(), /^a job has not ended within handOver/)
})

it("warns of a tick that is skipped while a handover waits for a long job, in both processes", async () => {
  const { moveClock, runs, start, warnings } = replicas()
  const a = await start("a")
  const b = await start("b")
  await a.tick()
  const job = await longJob(a)
  const stopped = a.stop()
  await until(() => !a.isLeader())
  for (const passed of [hour, 0, hour]) {
    moveClock(passed)
    await Promise.all([a.tick(), b.tick()])
  }
  expect(warnings).toEqual([expect.stringMatching(/skipped, because the handover is waiting/)])
  job.end()
  await stopped
  await until(() => runs.length === 2)
  expect(warnings.slice(1)).toEqual([expect.stringMatching(/skipped, because no leader could record/)])
})

it("a successor does not warn of the ticks that the leader has run", async () => {
  const { moveClock, runs, start, warnings } = replicas()
  const a = await start("a")
  const b = await start("b")
  await Promise.all([a.tick(), b.tick()])
  moveClock(hour)
  await b.tick()
  await a.stop()
  await until(() => runs.length === 2)
  assert.isEmpty(warnings)
})

it("logs the token of a leadership, also by its earlier name", async () => {
  const lines: Array<object> = []
  const info = (fields: object, message: string) => lines.push({ message, ...fields })
  await replicas().start("a", { logger: { info, warn: info, error: info } })
  await until(() => lines.length > 0)
  expect(lines).toContainEqual(expect.objectContaining({ message: "this node leads", token: 1, epoch: 1 }))
})

it("aborts a job's signal when the lease is lost, and runs other jobs beside it once it leads again", async () => {
  const { runs, sql, start } = replicas()
  const a = await start("a", { lease: 2000 })
  const job = await longJob(a)
  sql("UPDATE coterie_lease SET holder = NULL, epoch = epoch + 1 WHERE name = 'leader'")
  await until(() => job.signal.aborted)
  await a.tick()
  await until(() => runs.length === 1)
  job.end()
  assert.throws(job.check)
})

it("runs 200 jobs that are due at once, and refuses one more", async () => {
  const { runs, start } = replicas()
  const a = await start("a", { store: "sqlite::memory:" })
  await Promise.all(Array.from({ length: 200 }, (_, index) => a.tick({ ...report, name: `job ${index}` })))
  await expect(a.tick()).rejects.toThrow(/already has 200 jobs/)
  assert.lengthOf(runs, 200)
})

it("refuses wrong options, also on a follower, and peers", async () => {
  const { folder, start } = replicas()
  await start("a")
  const b = await start("b")
  await expect(b.tick({ ...report, period: 30 })).rejects.toThrow(
    "runOnce: period must be 100 ms to 366 days, not 30 ms"
  )
  await expect(b.tick({ ...report, name: "" })).rejects.toThrow(/name must be 1 to 64 letters/)
  await expect(b.runOnce(report, undefined as never)).rejects.toThrow(/must be the job/)
  const peers = Object.fromEntries((await freePorts(3)).map((port, index) => [`p${index}`, `http://127.0.0.1:${port}`]))
  const peer = await start("p0", { store: undefined, peers, stateFile: join(folder, "votes") })
  await expect(peer.tick()).rejects.toThrow(/runOnce: needs a store/)
})

it("warns of a job that the leader lacks, a period after its tick", async () => {
  const { start, warnings } = replicas()
  const a = await start("a")
  const b = await start("b")
  const often = { ...report, period: 100 }
  await a.tick()
  await b.tick(often)
  await b.tick({ ...often, name: "invoice" })
  await until(() => warnings.length > 0)
  expect(warnings).toEqual([expect.stringMatching(/^no process has recorded the job's tick.*openJobs/)])
})

it("warns once of two handles with one name and different jobs", async () => {
  const { start, warnings } = replicas()
  const a = await start("a")
  const b = await start("b")
  const other = await start("c", { name: "other" })
  await Promise.all([a.tick(), other.tick({ ...report, name: "mail" })])
  assert.isEmpty(warnings)
  for (const name of ["invoice", "mail"]) await b.tick({ ...report, name })
  expect(warnings).toEqual([expect.stringMatching(/^two handles in this process have one name/)])
})

it("warns of a tick that no process ran, although the next one has run", async () => {
  const { moveClock, start, warnings } = replicas()
  const a = await start("a")
  const b = await start("b")
  const often = { ...report, period: 200 }
  const missed = b.tick(often)
  moveClock(200)
  await Promise.all([missed, a.tick(often)])
  await until(() => warnings.length > 0)
  expect(warnings).toEqual([expect.stringMatching(/^no process has recorded the job's tick/)])
})

it("runs the first tick of a longer period, and warns of an unknown option", async () => {
  const { moveClock, runs, start, warnings } = replicas()
  const a = await start("a")
  await a.tick()
  moveClock(5 * hour)
  await a.tick({ ...report, period: 24 * hour, timeout: 5 })
  expect(runs).toEqual(["a", "a"])
  expect(warnings).toEqual(["runOnce: ignores timeout; the options are name, period"])
})
