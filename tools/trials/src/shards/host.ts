/**
 * One process of the trial. It owns shards, and calls and reads them through `runShards` alone, and records what it
 * sees. Each event is written before the process goes on, so `kill -9` loses none.
 */
import { openSync, writeSync } from "node:fs"
import process from "node:process"
import { setTimeout as sleep } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"

import {
  type OwnedShard,
  type OwnedShardWithState,
  type RunningShards,
  runShards,
  type ShardCallResult
} from "@coterie/rebalancer/runShards"
import type { CallKind, Method, ProcessReport } from "@coterie/tools-simulator/promises/shards/History"
import { Pool } from "pg"

import { now } from "../harness/now.ts"
import { drawFrom } from "../harness/randomNumbers.ts"
import { openLedger } from "./ledger.ts"
import { appendToLedger, type CopyAnswer, type LedgerCopy, ledgerState } from "./ledgerState.ts"
import { serveLiveKeys, useLiveKeys, type Watch } from "./liveKeys.ts"
import { type Command, type HostSettings, shardOptions } from "./protocol.ts"
import { readAtRandom } from "./readAtRandom.ts"

interface Question {
  readonly id: string
  readonly kind: CallKind
}

interface Answer {
  readonly value: unknown
  /** Of a write to a shard with state. */
  readonly position?: number
}

/** Stores a call's id; undefined when the database has seen a higher token. */
type Write = (id: string) => Promise<Pick<Answer, "position"> | undefined>

const settings = JSON.parse(process.argv[2] ?? "") as HostSettings
const draw = drawFrom(settings.seed)
const historyFile = openSync(settings.historyFile, "a")

const tickMillis = 25
let awakeMillis = 0
setInterval(() => (awakeMillis += tickMillis), tickMillis).unref()

const record = (report: ProcessReport, at = now()): void =>
  void writeSync(historyFile, `${JSON.stringify({ ...report, process: settings.process, at, awakeMillis })}\n`)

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

const errorFor = (id: string): Error => Object.assign(new Error(id), { name: "TrialError", data: valueFor(id) })

const handle = async ({ id, kind }: Question, write: Write): Promise<Answer> => {
  if (kind === "throw") throw errorFor(id)
  if (kind === "hang") return new Promise(() => {})
  if (kind === "unsendable") return { value: { id, method: () => {} } }
  if (kind === "read") return { value: valueFor(id) }
  if (kind === "lateWrite") await sleep(draw.below(300))
  // Neither `check()` nor the signal guards this write: only the token does.
  const stored = await write(id).catch(() => Promise.reject(errorFor(id)))
  if (stored !== undefined) return { value: valueFor(id), ...stored }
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

const recordStart = (
  shard: number,
  { check, signal, token }: OwnedShard<Question, Answer>,
  position?: number
): void => {
  if (settings.isBroken === true) {
    record({ _tag: "Threw", shard, token })
    throw new Error("this release is broken")
  }
  const startedAt = now()
  record({ _tag: "Started", shard, token, position, isOwner: passes(check) }, startedAt)
  signal.addEventListener("abort", () => record({ _tag: "Ended", shard, token }))
}

const live = { settings, draw, record }

const serve = (shard: number, owned: OwnedShard<Question, Answer>, write: Write): void => {
  const { answer, check, token } = owned
  answer(({ question }) => {
    const at = now()
    record({ _tag: "Handled", id: question.id, shard, token, isOwner: passes(check) }, at)
    return handle(question, write)
  })
  serveLiveKeys(live, shard, {
    ...(owned as unknown as OwnedShard<Watch, number>),
    isOwner: () => passes(check)
  })
}

/** Throws only in a broken release, because work that starts again would repeat its token. */
const runWithoutState = async (shard: number, owned: OwnedShard<Question, Answer>) => {
  recordStart(shard, owned)
  while (!owned.signal.aborted) {
    const append = await openLedger(pool, shard, owned.token).catch(() => sleep(100, undefined))
    if (append !== undefined) return serve(shard, owned, async (id) => ((await append(id)) ? {} : undefined))
  }
}

const runWithState = (shard: number, owned: OwnedShardWithState<LedgerCopy, Question, Answer>): void => {
  const { catchUp, state, token } = owned
  recordStart(shard, owned, state.length)
  serve(shard, owned, async (id) => {
    const position = await appendToLedger(pool, { shard, token, id })
    if (position === undefined) return undefined
    record({ _tag: "Committed", id, shard, token, position })
    return { position: await catchUp() }
  })
}

const log = (fields: object, message: string): void => console.log(now().toFixed(0), message, JSON.stringify(fields))

const { standbys } = settings
const options = {
  ...shardOptions,
  ...settings.timing,
  ...settings.meeting,
  logger: { info: log, warn: log, error: log }
}
const shards =
  standbys === undefined
    ? await runShards<Question, Answer, Error, Question, never, string, CopyAnswer>({
        ...options,
        run: runWithoutState
      })
    : await runShards<Question, Answer, Error, Question, LedgerCopy, string, CopyAnswer>({
        ...options,
        standbys,
        state: ledgerState(pool, draw),
        run: runWithState
      })

const isIntact = (id: string, result: ShardCallResult<Answer>): boolean => {
  if (result.outcome === "answered") return isDeepStrictEqual(result.answer.value, valueFor(id))
  if (result.outcome !== "failed") return false
  const { data, message, name } = result.error as Error & { readonly data?: unknown }
  return isDeepStrictEqual({ name, message, data }, { name: "TrialError", message: id, data: valueFor(id) })
}

let callCount = 0
const written = new Map<number, number>()

const call = async (prefix: string, kind: CallKind, limitMillis: number, endsBy = "timeout"): Promise<void> => {
  const id = `${prefix}-${settings.process}-${++callCount}`
  const shard = callCount % settings.keys.length
  record({ _tag: "Called", id, kind, limitMillis })
  const limit = endsBy === "timeout" ? { timeout: limitMillis } : { signal: AbortSignal.timeout(limitMillis) }
  const result = await shards.tryCall(settings.keys[shard] ?? "", { id, kind }, limit)
  const detail = result.outcome === "answered" ? {} : { detail: `${result.code}: ${result.detail}` }
  const position = result.outcome === "answered" ? result.answer.position : undefined
  if (position !== undefined) written.set(shard, position)
  record({
    _tag: "Returned",
    id,
    outcome: result.outcome,
    isIntact: isIntact(id, result),
    position,
    ...detail
  })
}

const invoke = async (method: Method, limit: { readonly limitMillis?: number } = {}): Promise<void> => {
  const id = `${settings.process}-${method}`
  record({ _tag: "Invoked", id, method, ...limit })
  await Promise.allSettled([shards[method]()])
  record({ _tag: "Settled", id })
}

let readCount = 0

const read = (): Promise<void> =>
  readAtRandom({ read: shards.read, settings, draw, record, written }, `read-${settings.process}-${++readCount}`)

const stream = setInterval(() => {
  // Reads take the place of some calls, so that a run with state needs about as much of the processor as one without.
  if (standbys !== undefined && draw.below(3) === 0) return void Promise.all([read(), read()])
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
  if (command._tag === "Block") return void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, command.millis)
  const { count, kinds, prefix, timeoutMillis } = command
  for (let index = 0; index < count; index++) void call(prefix, kinds[index % kinds.length] ?? "read", timeoutMillis)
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
void useLiveKeys(live, shards as unknown as RunningShards<Watch, number>)
void invoke("ready")
