/** `coterie jobs`, on a SQLite file that `openJobs` has written. */
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { openJobs } from "@coterie/election/jobs"
import { Cause, Effect } from "effect"
import { afterAll, beforeAll, expect, it, vi } from "vitest"

import { runCommand } from "../../cli/localityFleet.ts"

const folder = mkdtempSync(join(tmpdir(), "coterie-jobs-"))
const store = `--store=sqlite:${folder}/app.db`
let statuses

const sql = (file, statement) => {
  using database = new DatabaseSync(join(folder, file))
  return database.prepare(statement).all()
}

beforeAll(async () => {
  vi.useFakeTimers({ toFake: ["Date"], now: Date.parse("2030-01-01T03:00:00Z") })
  const logger = { info() {}, warn() {}, error() {} }
  const jobs = await openJobs({ store: `sqlite:${folder}/app.db`, name: "shop", self: "web-1", logger })
  await jobs.runOnce({ name: "invoice", period: "1 day" }, () => {})
  vi.setSystemTime("2030-01-02T03:00:00Z")
  await jobs.runOnce({ name: "report", period: "1 day" }, () => {})
  await jobs
    .runOnce({ name: "invoice", period: "1 day" }, () => Promise.reject(new Error("no paper | ink")))
    .catch(() => {})
  // Durations come from the real monotonic clock.
  sql(
    "app.db",
    "UPDATE coterie_lease SET holder = json_set(holder, '$.recent[#-1].durationMillis', 1500) WHERE name LIKE '%#outcomes'"
  )
  statuses = [await jobs.status("report"), await jobs.status("invoice")]
  await jobs.stop()
  // As the earlier release records a tick.
  const note = {
    version: 1,
    ticks: [{ job: "backup", atMillis: Date.parse("2030-01-02T01:00:00Z"), periodMillis: 1000, id: "k3x" }]
  }
  sql("app.db", `INSERT INTO coterie_lease VALUES('backup#jobs', '${JSON.stringify(note)}', 1, 1, 1)`)
  vi.setSystemTime("2030-01-02T06:00:00Z")
})
afterAll(() => {
  vi.useRealTimers()
  rmSync(folder, { recursive: true })
})

const jobs = async (...words) => {
  const { err, exit, out } = await Effect.runPromise(runCommand(["jobs", ...words]))
  const { code = 0, detail } = exit._tag === "Failure" ? Cause.squash(exit.cause) : {}
  return { code, detail, err, out }
}

it("shows each job's last run and last success", async () => {
  const { code, err, out } = await jobs(store, "shop.report", "shop.invoice", "backup", "shop")
  expect([code, err]).toEqual([0, "coterie: a job of openJobs is named APPLICATION.JOB"])
  expect(`\n${out}`).toMatchInlineSnapshot(`
    "
    JOB           LAST TICK             RAN ON  DURATION  LAST SUCCESS  OUTCOME
    shop.report   2030-01-02T03:00:00Z  web-1   1.5s      3h ago        succeeded
    shop.invoice  2030-01-02T03:00:00Z  web-1   1.5s      1d3h ago      failed: no paper | ink
    backup        2030-01-02T01:00:00Z  -       -         -             unknown
    shop          -                     -       -         -             no record"
  `)
})

it("--json has the records of the library", async () => {
  const { out } = await jobs(store, "shop.report", "shop.invoice", "--json")
  expect(JSON.parse(out)).toEqual({ schema: "jobs/v1", jobs: statuses })
})

it.each([
  ["shop.report", "26h", 0, undefined],
  ["shop.invoice", "28h", 0, undefined],
  ["shop.invoice", "26h", 4, "shop.invoice last succeeded 1d3h ago"],
  ["backup", "26h", 4, "backup has no successful run on record"],
  ["shop.none", "26h", 4, "shop.none has no record"]
])("%s with --max-age %s exits with %i", async (name, maxAge, code, detail) => {
  expect(await jobs(store, "shop.report", name, "--max-age", maxAge)).toMatchObject({ code, detail })
})

it.each([
  [
    [store, "shop.report"],
    0,
    "OK - shop.report last succeeded 3h ago | overdue=0;;;0;1 'shop.report_success_age'=10800s"
  ],
  [[store, "shop.invoice"], 1, "WARNING - shop.invoice: failed: no paper ¦ ink |"],
  [[store, "shop.invoice", "--max-age=26h"], 2, "CRITICAL - shop.invoice last succeeded 1d3h ago |"],
  [["--store=mysql://db", "shop.report"], 3, "UNKNOWN - store must begin with"]
])("--format nagios, case %#", async (words, code, summary) => {
  expect(await jobs(...words, "--format=nagios")).toMatchObject({
    code,
    out: expect.stringContaining(`COTERIE ${summary}`)
  })
})

it("--format prometheus gives 0 as the time of a success that never was, and exits with 0", async () => {
  const { code, out } = await jobs(
    store,
    "shop.invoice",
    "shop.none",
    "shop.none",
    "--format=prometheus",
    "--max-age=28h"
  )
  expect(code).toBe(0)
  expect(out.split("\n").filter((line) => !/^#|last_outcome.* 0$/.test(line))).toMatchInlineSnapshot(`
    [
      "coterie_jobs_up{name="shop.invoice"} 1",
      "coterie_jobs_up{name="shop.none"} 1",
      "coterie_jobs_last_tick_timestamp_seconds{name="shop.invoice"} 1893553200",
      "coterie_jobs_last_tick_timestamp_seconds{name="shop.none"} 0",
      "coterie_jobs_last_success_timestamp_seconds{name="shop.invoice"} 1893466800",
      "coterie_jobs_last_success_timestamp_seconds{name="shop.none"} 0",
      "coterie_jobs_last_duration_seconds{name="shop.invoice"} 1.5",
      "coterie_jobs_last_outcome{name="shop.invoice",outcome="failed"} 1",
      "coterie_jobs_overdue{name="shop.invoice"} 0",
      "coterie_jobs_overdue{name="shop.none"} 1",
    ]
  `)
})

it("creates no file and no table", async () => {
  const missing = `--store=sqlite:${folder}/missing.db`
  expect(await jobs(missing, "backup")).toMatchObject({
    code: 3,
    detail: expect.stringContaining("missing.db")
  })
  expect(await jobs(missing, "backup", "--format=prometheus")).toMatchObject({
    code: 0,
    out: expect.stringMatching(/\ncoterie_jobs_up\{name="backup"\} 0$/)
  })
  expect(existsSync(join(folder, "missing.db"))).toBe(false)
  sql("other.db", "CREATE TABLE users(id)")
  expect(await jobs(`--store=sqlite:${folder}/other.db`, "backup", "--max-age=1h")).toMatchObject({ code: 4 })
  expect(sql("other.db", "SELECT name FROM sqlite_master")).toEqual([{ name: "users" }])
})

it("leaves no files beside the database, and reads the log of a process that has it open", async () => {
  expect(await jobs(store, "shop.report")).toMatchObject({ code: 0 })
  expect(readdirSync(folder).filter((file) => file.startsWith("app.db"))).toEqual(["app.db"])
  const open = await openJobs({ store: `sqlite:${folder}/app.db`, name: "shop" })
  await open.runOnce({ name: "mail", period: "1 day" }, () => {})
  expect(await jobs(store, "shop.mail", "--max-age=1h")).toMatchObject({ code: 0 })
  await open.stop()
})

it("with --format prometheus, fails for a wrong command line, but not for a missing --store-file", async () => {
  for (const words of [
    [store, "backup#jobs"],
    [store, "backup", "--json"],
    ["--store=ftp://x", "backup"],
    [`--store-file=${folder}/gone`, "backup#jobs"]
  ])
    expect(await jobs(...words, "--format=prometheus")).toMatchObject({ code: 2, out: "" })
  expect(await jobs(`--store-file=${folder}/gone`, "backup", "--format=prometheus")).toMatchObject({
    code: 0,
    out: expect.stringContaining('coterie_jobs_up{name="backup"} 0')
  })
})

it("tells a record that cannot be read from no record", async () => {
  const tick = { job: "torn", atMillis: 0, periodMillis: 1000, id: "k3x" }
  const notes = {
    "junk#jobs": "junk",
    "torn#jobs": JSON.stringify({ version: 1, ticks: [tick] }),
    "torn#outcomes": "{"
  }
  for (const [name, text] of Object.entries(notes))
    sql("app.db", `INSERT INTO coterie_lease VALUES('${name}', '${text}', 1, 1, 1)`)
  for (const name of ["junk", "torn"]) {
    expect((await jobs(store, name)).out).toContain("unknown: its record in the store cannot be read")
    expect(await jobs(store, name, "--format=nagios")).toMatchObject({ code: 1 })
    expect((await jobs(store, name, "--format=prometheus")).out).toContain(`coterie_jobs_up{name="${name}"} 0`)
  }
})

it("refuses a name that no job can have, and two formats", async () => {
  expect(await jobs(store, "backup#jobs")).toMatchObject({ code: 2, detail: expect.stringContaining("name") })
  expect(await jobs(store, "backup", "--json", "--format=nagios")).toMatchObject({ code: 3 })
})
