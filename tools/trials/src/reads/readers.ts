/** The ways to read at the far node, side by side, and the loop that keeps asking. */
import type { OpenReads } from "@coterie/locality"
import { Effect, type Scope } from "effect"

import { linearizable, local, type ReadsEngine, type ReadWords } from "./engines.ts"
import { busy, stopped } from "./faults.ts"
import type { Answer } from "./judge.ts"

/** The level of the gate and the cache. */
export const level = "bounded_staleness:2"

/** One way to read, and what it has answered so far. */
export interface Reader {
  readonly name: string
  readonly boundMillis: number
  /** The trial fails if it exceeds its bound. The others are there to compare. */
  readonly isPromised: boolean
  /** The fault during which it must answer every read. */
  readonly outlasts?: string
  readonly everyMillis: number
  readonly read: () => Promise<Omit<Answer, "beganMillis">>
  readonly answers: Array<Answer>
  /** The reads that have ended, with an answer or without. */
  readonly ended: Array<{
    readonly beganMillis: number
    readonly tookMillis: number
    readonly hasFailed: boolean
  }>
  asked: number
}

/** Where the readers ask. */
export interface ReaderPlaces {
  readonly reads: OpenReads
  /** The same with the option `voter`. */
  readonly withVoter: OpenReads
  readonly farUrl: string
  readonly proxyUrl: string
}

/** A way to read that has not asked yet. */
export const reader = (name: string, read: Reader["read"], change: Partial<Reader> = {}): Reader => ({
  name,
  read,
  boundMillis: 2000,
  isPromised: false,
  everyMillis: 50,
  answers: [],
  ended: [],
  asked: 0,
  ...change
})

/** One read through the gate. */
export const through = (engine: ReadsEngine, gate: OpenReads, bound: Parameters<OpenReads["run"]>[0]) => async () => {
  const { age, servedBy, value } = await gate.run(bound, (target) => engine.read(target.url, target))
  return { value, isLocal: servedBy === "replica", claimedAgeMillis: age * 1000 }
}

/** All ways to read. The gate comes first. */
export const makeReaders = (
  engine: ReadsEngine,
  { farUrl, proxyUrl, reads, withVoter }: ReaderPlaces
): readonly [Reader, ...ReadonlyArray<Reader>] => {
  const gated = through(engine, reads, level)
  // A bound that is longer than the faults.
  const longLevel = "bounded_staleness:15"
  const longBound = { isPromised: true, boundMillis: 15_000 } as const
  const plain = (url: string, words: ReadWords) => async () => ({ value: await engine.read(url, words) })
  const cache = reads.cache({ level, load: (_: string, target) => engine.read(target.url, target) })
  let kept = { value: 0, untilMillis: 0 }
  const withTimeToLive = async () => {
    if (performance.now() > kept.untilMillis)
      kept = { value: (await gated()).value, untilMillis: performance.now() + 2000 }
    return { value: kept.value }
  }
  return [
    reader("reads.run", gated, { isPromised: true, everyMillis: 4 }),
    reader("reads.run", through(engine, reads, longLevel), { ...longBound, outlasts: busy }),
    reader("reads.run with voter", through(engine, withVoter, longLevel), { ...longBound, outlasts: stopped }),
    reader("reads.cache", async () => ({ value: await cache.get("value") }), {
      isPromised: true,
      everyMillis: 10
    }),
    reader("HAProxy and /replica", plain(proxyUrl, engine.behindProxy), {
      isPromised: true,
      boundMillis: 2500
    }),
    reader("strong read", plain(farUrl, linearizable), { boundMillis: 0, everyMillis: 200 }),
    reader("plain local read", plain(farUrl, local)),
    ...Object.entries(engine.ownBounds).map(([name, words]) => reader(name, plain(farUrl, words))),
    reader("TTL of 2 s behind the gate", withTimeToLive)
  ]
}

/** Reads that one reader has under way at most. */
const pendingMax = 50

/** Asks at the reader's pace until the scope closes, without waiting for earlier answers. */
export const keepReading = (reader: Reader): Effect.Effect<unknown, never, Scope.Scope> => {
  let pending = 0
  const ask = async () => {
    reader.asked += 1
    pending += 1
    const beganMillis = performance.now()
    const answer = await reader.read().catch(() => undefined)
    if (answer !== undefined) reader.answers.push({ ...answer, beganMillis })
    reader.ended.push({
      beganMillis,
      tookMillis: performance.now() - beganMillis,
      hasFailed: answer === undefined
    })
    pending -= 1
  }
  return Effect.acquireRelease(
    Effect.sync(() => setInterval(() => void (pending < pendingMax && ask()), reader.everyMillis)),
    (timer) => Effect.sync(() => clearInterval(timer))
  )
}
