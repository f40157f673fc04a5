/**
 * A replica of `trial:stores`: a leader, shards and jobs on one store, with their default timing. Its argument is
 * `ReplicaSettings` in JSON.
 */
import { setTimeout as sleep } from "node:timers/promises"

import { openJobs } from "@coterie/election/jobs"
import { lead, type Leading } from "@coterie/election/lead"
import { runShards } from "@coterie/rebalancer/runShards"

import type { Order, ReplicaSettings, Report } from "./core/protocol.ts"
import { openWrites } from "./writes.ts"

const settings = JSON.parse(process.argv[2] ?? "") as ReplicaSettings
const { database, jobMillis, keys, periodMillis, self, store } = settings

const say = (report: Report): void =>
  void process.send?.({ ...report, process: self, at: Number(process.hrtime.bigint()) / 1e6 })

let isDying = false
const dying = Promise.withResolvers<void>()
const writes = openWrites(database, async () => {
  if (!isDying) return
  say({ of: "openTransaction" })
  await new Promise(() => {})
})

const log = (fields: Record<string, unknown>, message: string): void => {
  say({ of: "log", line: `${message} ${JSON.stringify(fields)}` })
  if (message !== "the job was skipped") return
  const job = String(fields["job"]).replace("shop.", "")
  const tick = Math.round((Date.parse(String(fields["due"])) - firstTickMillis) / periodMillis)
  say({ of: "job", report: { _tag: "Warned", job, tick } })
}
const common = { store, self, logger: { info: () => {}, warn: log, error: log } }
const failed = (work: string) => (error: unknown) => say({ of: "log", line: `${work} failed: ${String(error)}` })

const passes = (check: () => void): boolean => {
  try {
    check()
    return true
  } catch {
    return false
  }
}

void lead({ ...common, name: "leader" }, async ({ check, signal, token }) => {
  say({ of: "leader", report: { _tag: "Began", token } })
  signal.addEventListener("abort", () => say({ of: "interrupted", work: "the leader" }))
  const write = async () => {
    await writes?.report(token)
    await writes?.guarded("leader", token)
    say({ of: "worked", work: "the leader" })
  }
  while (!signal.aborted) {
    if (passes(check)) say({ of: "leader", report: { _tag: "Leads", token } })
    await write().catch(failed("the leader"))
    await sleep(250)
  }
  say({ of: "leader", report: { _tag: "Ended", token } })
})

const rooms = await runShards<string, string>({
  ...common,
  name: "rooms",
  shards: keys.length,
  host: "127.0.0.1",
  expect: 3,
  run: async (shard, { answer, check, signal, token }) => {
    const ownership = () => ({ shard, token, isOwner: passes(check) })
    say({ of: "shards", report: { _tag: "Started", ...ownership() } })
    // In a move the owner still has its lease.
    signal.addEventListener("abort", () => passes(check) || say({ of: "interrupted", work: `shard ${shard}` }))
    await writes?.fenced(shard, token, "start")
    answer(async ({ question: id }) => {
      say({ of: "shards", report: { _tag: "Handled", id, ...ownership() } })
      await writes?.fenced(shard, token, id)
      say({ of: "worked", work: `shard ${shard}` })
      return id
    })
  }
})

let calls = 0
const callShard = async (key: string): Promise<void> => {
  const id = `${self}-${calls++}`
  say({ of: "shards", report: { _tag: "Called", id, kind: writes ? "write" : "read", limitMillis: 10_000 } })
  const result = await rooms.tryCall(key, id)
  const isIntact = result.outcome !== "answered" || result.answer === id
  say({ of: "shards", report: { _tag: "Returned", id, outcome: result.outcome, isIntact } })
}

const jobs = await openJobs({ ...common, name: "shop" })
let firstTickMillis = 0

/** The first tick's run lasts until after the crash. */
const work = async (job: string, tick: number, { check, signal, token }: Leading): Promise<void> => {
  const name = `tick ${tick} of ${job}`
  say({ of: "job", report: { _tag: "Began", job, tick, token } })
  signal.addEventListener("abort", () => say({ of: "interrupted", work: name }))
  if (tick === 0) {
    void dying.promise.then(() => writes?.guarded(`shop.${job}`, token)).catch(failed(name))
    await sleep(firstTickMillis + jobMillis - Date.now(), undefined, { signal }).catch(() => {})
  } else {
    await Promise.resolve(writes?.guarded(`shop.${job}`, token)).then(
      () => say({ of: "worked", work: name }),
      failed(name)
    )
  }
  if (passes(check)) say({ of: "job", report: { _tag: "Holds", job, tick, token } })
  say({ of: "job", report: { _tag: "Ended", job, tick } })
}

const runTick = async (job: string, tick: number): Promise<void> => {
  say({ of: "job", report: { _tag: "Saw", job, tick } })
  const result = await jobs.runOnce({ name: job, period: periodMillis }, (leading) => work(job, tick, leading))
  say({ of: "job", report: { _tag: "Returned", job, tick, result } })
}

process.on("message", (order: Order) => {
  if (order.kind === "dying") {
    isDying = true
    return dying.resolve()
  }
  if (order.tick === 0) firstTickMillis = Date.now()
  for (let job = 0; job < settings.jobs; job++) void runTick(`job-${job}`, order.tick)
})

await rooms.ready()
say({ of: "ready" })
setInterval(() => keys.forEach((key) => void callShard(key)), 700)
