/**
 * `openJobs` as an application's own tests use it: with no server, and with fake timers. `jobRunner.test.ts` has the
 * faults.
 */
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest"

import { openJobs } from "../src/jobs.ts"

beforeEach(() => void vi.useFakeTimers({ now: Date.parse("2030-01-01T03:00:00Z") }))
afterEach(() => void vi.useRealTimers())

const hour = 3_600_000
const report = { name: "report", period: "1 hour" }

const open = async (options = {}) => {
  const lines = []
  const log = (level) => (fields, message) => lines.push({ level, message, ...fields })
  const logger = { info: log("info"), warn: log("warn"), error: log("error") }
  const jobs = await openJobs({ store: "sqlite::memory:", name: "shop", self: "a", logger, ...options })
  onTestFinished(jobs.stop)
  return { ...jobs, lines }
}

it("runs a job once for each tick, with rising tokens, and logs only the runs", async () => {
  const { lines, runOnce } = await open()
  const tokens = []
  const tick = () => runOnce(report, ({ check, token }) => (check(), tokens.push(token)))
  expect([await tick(), await tick()]).toEqual(["here", "elsewhere"])
  await vi.advanceTimersByTimeAsync(hour)
  expect(await tick()).toBe("here")
  expect(tokens).toEqual(["03", "04"].map((hour) => Date.parse(`2030-01-01T${hour}:00Z`)))
  expect(lines).toEqual(
    ["03", "04"].map((due, index) => ({
      level: "info",
      message: "the job succeeded",
      job: "shop.report",
      due: `2030-01-01T${due}:00:00.000Z`,
      token: tokens[index],
      durationMillis: expect.any(Number)
    }))
  )
  expect(vi.getTimerCount()).toBe(0)
})

it("rejects with the job's error, does not repeat the job, and keeps its last success and a short message", async () => {
  const { lines, runOnce, status } = await open()
  expect(await status("report")).toMatchObject({ name: "shop.report", outcome: null })
  await runOnce(report, () => "output")
  await vi.advanceTimersByTimeAsync(hour)
  const error = new Error(`cannot reach postgres://app:s3cr3t@db/shop ${"x".repeat(50_000)}\nsecond line`)
  const failed = runOnce(report, () => new Promise((_, reject) => setTimeout(reject, 60_000, error))).catch(
    (cause) => cause
  )
  await vi.advanceTimersByTimeAsync(60_000)
  expect(await failed).toBe(error)
  expect(await runOnce(report, () => expect.unreachable())).toBe("elsewhere")
  expect(await status("report")).toEqual({
    name: "shop.report",
    lastTick: "2030-01-01T04:00:00.000Z",
    ranOn: "a",
    outcome: "failed",
    durationMillis: expect.any(Number),
    error: expect.stringMatching(/^cannot reach postgres:\/\/\*\*\*@db\/shop x{163}…$/),
    lastSuccess: "2030-01-01T03:00:00.000Z"
  })
  expect(lines.at(-1)).toMatchObject({ level: "error", message: "the job failed", err: error })
})

it.each([undefined, null, "text", Object.create(null)])("passes on a thrown %o", async (thrown) => {
  const { runOnce, status } = await open()
  await expect(runOnce(report, () => Promise.reject(thrown))).rejects.toBe(thrown)
  expect(await status("report")).toMatchObject({
    outcome: "failed",
    error: thrown === "text" ? thrown : null
  })
})

it.each([
  [new Error("\u001B[31m\nInvalid \u001B[1mquery\u001B[0m\0!\r\nsecond line"), "Invalid query !"],
  [new Error(`refused {"user":"app","password":"s3\\"cr3t"}`), `refused {"user":"app","password":***}`],
  [new Error("password='s3 cr3t' PWD=s3cr3t /?api_key=s3cr3t&a=1"), "password=*** PWD=*** /?api_key=***&a=1"],
  [new Error("Unexpected token: }"), "Unexpected token: }"],
  [new Error("😀".repeat(200)), `${"😀".repeat(99)}\uFFFD…`],
  [new AggregateError([new Error("connect ECONNREFUSED ::1:25")], ""), "connect ECONNREFUSED ::1:25"]
])("keeps an error's message fit to print, case %#", async (thrown, error) => {
  const { runOnce, status } = await open()
  await expect(runOnce(report, () => Promise.reject(thrown))).rejects.toBe(thrown)
  expect(await status("report")).toMatchObject({ error })
})

it("stops by its signal, after a tick that came just before; a later tick is skipped with a warning", async () => {
  const controller = new AbortController()
  const { lines, runOnce, status, stop } = await open({ signal: controller.signal })
  const before = runOnce(report, () => {})
  controller.abort()
  expect(await before).toBe("here")
  await stop()
  expect(await runOnce({ ...report, name: "mail" }, () => expect.unreachable())).toBe("skipped")
  expect(lines.at(-1)).toMatchObject({ level: "warn", message: "the job was skipped", job: "shop.mail" })
  await expect(status("report")).rejects.toThrow("the jobs were stopped")
})

it.each([
  [{ name: undefined }, /openJobs: .*name/],
  [{ name: "my shop" }, /openJobs: name must be letters, digits/],
  [{ store: undefined }, /openJobs: .*store/],
  [{ store: "mysql://db" }, /openJobs: store must begin with/],
  [{ store: "sqlite:/no/such/directory/app.db" }, /no\/such\/directory/],
  [{ handover: 5 }, /openJobs: handover is not an option.*Did you mean handOver/],
  [{ lease: 10 }, /lease must be 500 ms to 1 day/],
  [{ logger: {} }, /logger must be/],
  [{ signal: true }, /signal must be an AbortSignal/]
])("refuses %o", (options, message) => expect(open(options)).rejects.toThrow(message))

it("refuses a wrong job", async () => {
  const { runOnce } = await open()
  const run = (options) => runOnce({ ...report, ...options }, () => expect.unreachable())
  await expect(run({ period: 30 })).rejects.toThrow("runOnce: period must be 100 ms to 366 days, not 30 ms")
  await expect(run({ name: "daily report" })).rejects.toThrow(/runOnce: name must be letters, digits/)
  await expect(run({ name: "x".repeat(60) })).rejects.toThrow(/has 65 characters, and may have 64/)
  await expect(run({ timeOut: "1s" })).rejects.toThrow(/runOnce: timeOut is not an option/)
  await expect(runOnce(report)).rejects.toThrow(/must be the job/)
})

it("aborts a job after its timeout, and records a failure even if the job then returns", async () => {
  const { runOnce, status } = await open()
  await expect(runOnce({ ...report, timeout: 0 }, () => {})).rejects.toThrow(/timeout must be more than zero/)
  const reasons = []
  const failed = runOnce(
    { ...report, timeout: "1m" },
    ({ signal }) =>
      new Promise((resolve) => signal.addEventListener("abort", () => resolve(reasons.push(signal.reason))))
  ).catch((cause) => cause)
  await vi.advanceTimersByTimeAsync(59_000)
  expect(reasons).toEqual([])
  await vi.advanceTimersByTimeAsync(2000)
  expect(await failed).toBe(reasons[0])
  expect(reasons[0].name).toBe("TimeoutError")
  expect(await status("report")).toMatchObject({ outcome: "failed", lastSuccess: null })
  expect(vi.getTimerCount()).toBe(0)
})

it("runs a failed job again now, records that run, and uses up no tick", async () => {
  const { runOnce, status } = await open()
  await expect(runOnce(report, () => Promise.reject(new Error("no paper")))).rejects.toThrow("no paper")
  await vi.advanceTimersByTimeAsync(hour - 60_000)
  expect(await runOnce({ ...report, now: true }, () => {})).toBe("here")
  expect(await status("report")).toMatchObject({
    lastTick: "2030-01-01T03:00:00.000Z",
    outcome: "succeeded",
    lastSuccess: "2030-01-01T03:59:00.000Z"
  })
  await vi.advanceTimersByTimeAsync(60_000)
  await expect(runOnce(report, () => Promise.reject(new Error("no ink")))).rejects.toThrow("no ink")
  expect(await status("report")).toMatchObject({ lastTick: "2030-01-01T04:00:00.000Z", error: "no ink" })
})

it("runs the first tick of a longer period, and warns if a new period's tick counts as done", async () => {
  const { lines, runOnce } = await open()
  await runOnce(report, () => {})
  await vi.advanceTimersByTimeAsync(5 * hour)
  expect(await runOnce({ ...report, period: "1d" }, () => {})).toBe("here")
  await vi.advanceTimersByTimeAsync(hour / 6)
  expect(await runOnce(report, () => {})).toBe("elsewhere")
  expect(lines.at(-1)).toMatchObject({ level: "warn", message: expect.stringMatching(/period has changed/) })
})

it("lets the event loop turn while many jobs start", async () => {
  vi.useRealTimers()
  const { runOnce } = await open()
  const turns = []
  let turn = 0
  const counting = setInterval(() => turn++, 0)
  onTestFinished(() => clearInterval(counting))
  const job = () => {
    turns.push(turn)
    for (const endMillis = performance.now() + 10; performance.now() < endMillis;);
  }
  await Promise.all(Array.from({ length: 10 }, (_, index) => runOnce({ ...report, name: `job-${index}` }, job)))
  expect(new Set(turns).size).toBeGreaterThan(1)
})
