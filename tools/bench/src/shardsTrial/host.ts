/**
 * One process of the trial. It owns shards and calls them through `runShards` alone, and records what it sees. Each event is written before
 * the process goes on, so `kill -9` loses none.
 */
import { openSync, writeSync } from "node:fs"
import process from "node:process"
import { setTimeout as sleep } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"

import { type OwnedShard, runShards, type ShardCallResult } from "@coterie/rebalancer/runShards"
import { Pool } from "pg"

import { drawFrom } from "../fuzz/randomNumbers.ts"
import type { CallKind, Method, ProcessReport } from "./core/History.ts"
import { type Append, openLedger } from "./ledger.ts"
import { type Command, type HostSettings, now, shardOptions } from "./protocol.ts"

interface Question {
  readonly id: string
  readonly kind: CallKind
}

const settings = JSON.parse(process.argv[2] ?? "") as HostSettings
const draw = drawFrom(settings.seed)
const historyFile = openSync(settings.historyFile, "a")

const tickMillis = 25
let awakeMillis = 0
setInterval(() => (awakeMillis += tickMillis), tickMillis).unref()

const record = (report: ProcessReport, at = now()): void =>
  void writeSync(
    historyFile,
    `${JSON.stringify({ ...report, process: settings.process, at, awakeMillis })}\n`
  )

const pool = new Pool({ connectionString: settings.database, max: 3, allowExitOnIdle: true })
// Idle connections break when the server goes down; the pool opens new ones.
pool.on("error", () => {})

/** Values that JSON would change, different for each call. */
const valueFor = (id: string) => ({
  id,
  missing: undefined,
  big: 2n ** 70n,
  date: new Date(id.length),
  map: new Map([[id, new Set([new Uint8Array([1, 2, 3])])]])
})

const errorFor = (id: string): Error =>
  Object.assign(new Error(id), { name: "TrialError", data: valueFor(id) })

const handle = async ({ id, kind }: Question, append: Append): Promise<unknown> => {
  if (kind === "throw") throw errorFor(id)
  if (kind === "hang") return new Promise(() => {})
  if (kind === "unsendable") return { id, method: () => {} }
  if (kind === "read") return valueFor(id)
  if (kind === "lateWrite") await sleep(draw.below(300))
  // Neither `check()` nor the signal guards this write: only the token does.
  const isStored = await append(id).catch(() => Promise.reject(errorFor(id)))
  if (isStored) return valueFor(id)
  record({ _tag: "Refused", id })
  throw errorFor(id)
}

const passes = (check: () => void): boolean => {
  try {
    check()
    return true
  } catch {
    return false
  }
}

/** Never throws, because work that starts again would repeat its token. */
const run = async (shard: number, { answer, check, signal, token }: OwnedShard<Question, unknown>) => {
  const startedAt = now()
  record({ _tag: "Started", shard, token, isOwner: passes(check) }, startedAt)
  signal.addEventListener("abort", () => record({ _tag: "Ended", shard, token }))
  while (!signal.aborted) {
    const append = await openLedger(pool, shard, token).catch(() => sleep(100, undefined))
    if (append === undefined) continue
    return answer(({ question }) => {
      const at = now()
      record({ _tag: "Handled", id: question.id, shard, token, isOwner: passes(check) }, at)
      return handle(question, append)
    })
  }
}

const log = (fields: object, message: string): void =>
  console.log(now().toFixed(0), message, JSON.stringify(fields))

const shards = await runShards<Question, unknown>({
  ...shardOptions,
  ...settings.meeting,
  logger: { info: log, warn: log, error: log },
  run
})

const isIntact = (id: string, result: ShardCallResult<unknown>): boolean => {
  if (result.outcome === "answered") return isDeepStrictEqual(result.answer, valueFor(id))
  if (result.outcome !== "failed") return false
  const { data, message, name } = result.error as Error & { readonly data?: unknown }
  return isDeepStrictEqual({ name, message, data }, { name: "TrialError", message: id, data: valueFor(id) })
}

let callCount = 0

const call = async (
  prefix: string,
  kind: CallKind,
  limitMillis: number,
  endsBy = "timeout"
): Promise<void> => {
  const id = `${prefix}-${settings.process}-${++callCount}`
  const key = settings.keys[callCount % settings.keys.length] ?? ""
  record({ _tag: "Called", id, kind, limitMillis })
  const limit = endsBy === "timeout" ? { timeout: limitMillis } : { signal: AbortSignal.timeout(limitMillis) }
  const result = await shards.tryCall(key, { id, kind }, limit)
  const detail = result.outcome === "answered" ? {} : { detail: `${result.code}: ${result.detail}` }
  record({ _tag: "Returned", id, outcome: result.outcome, isIntact: isIntact(id, result), ...detail })
}

const invoke = async (method: Method, limit: { readonly limitMillis?: number } = {}): Promise<void> => {
  const id = `${settings.process}-${method}`
  record({ _tag: "Invoked", id, method, ...limit })
  await Promise.allSettled([shards[method]()])
  record({ _tag: "Settled", id })
}

const stream = setInterval(() => {
  const kind =
    draw.below(15) === 0
      ? draw.pick<CallKind>(["throw", "hang", "unsendable"])
      : draw.pick<CallKind>(["write", "write", "lateWrite"])
  const endsBy = draw.pick(["timeout", "timeout", "timeout", "signal"])
  void call("stream", kind, draw.pick([200, 1000, 3000, 3000, 6000]), endsBy)
}, 25)

let wasCoordinator = false
const watch = setInterval(() => {
  const isCoordinator = /^\w*election_is_leader(\{.*\})? 1$/m.test(shards.metrics())
  if (isCoordinator !== wasCoordinator) record({ _tag: "Coordinating", isCoordinator })
  wasCoordinator = isCoordinator
}, 200)

process.on("message", (command: Command) => {
  // Blocks the event loop as a long computation does, without loading the machine.
  if (command._tag === "Block")
    return void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, command.millis)
  const { count, kinds, prefix, timeoutMillis } = command
  for (let index = 0; index < count; index++)
    void call(prefix, kinds[index % kinds.length] ?? "read", timeoutMillis)
})
process.channel?.unref()

/** Calls go on during the stop. The process must then end by itself: nothing calls `process.exit`. */
const stop = async (): Promise<void> => {
  if (settings.onSigterm === "drainAndStop") await invoke("drain")
  await invoke("stop", { limitMillis: 2 * shardOptions.handOver })
  clearInterval(stream)
  clearInterval(watch)
}
if (settings.onSigterm !== "nothing") process.once("SIGTERM", () => void stop())
process.on("exit", () => record({ _tag: "Exiting" }))
void invoke("ready")
