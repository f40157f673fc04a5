/** Times reads at the far node in calm, while the writer writes. */
import type { OpenReads } from "@coterie/locality"

import { linearizable, local, type ReadsEngine } from "./engines.ts"
import { level } from "./readers.ts"

/** Medians in ms. */
export interface Speed {
  /** Of a request that reads three times, one read after the other. */
  readonly strongRequest: number
  readonly gatedRequest: number
  readonly cachedRequest: number
  /** Of one read. */
  readonly plainRead: number
  readonly gatedRead: number
  /** Of 32 reads at once, divided by 32. */
  readonly plainReadInBatch: number
  readonly gatedReadInBatch: number
}

type Work = () => Promise<unknown>

const batchSize = 32

/** The median time of each kind of work. They take turns, so that a change of load affects all alike. */
const medians = async (count: number, ...works: ReadonlyArray<Work>): Promise<ReadonlyArray<number>> => {
  const times = works.map((): Array<number> => [])
  for (let round = 0; round < count; round++) {
    for (const [index, work] of works.entries()) {
      const began = performance.now()
      await work()
      times[index]?.push(performance.now() - began)
    }
  }
  return times.map((all) => all.toSorted((a, b) => a - b)[count >> 1] ?? Number.NaN)
}

const thrice = (read: Work) => async () => [await read(), await read(), await read()]

const inBatch = (read: Work) => () => Promise.all(Array.from({ length: batchSize }, read))

/** Takes about 30 s. */
export const measureSpeed = async (engine: ReadsEngine, reads: OpenReads, farUrl: string): Promise<Speed> => {
  const plain = () => engine.read(farUrl, local)
  const gated = () => reads.run(level, (target) => engine.read(target.url, target))
  const cache = reads.cache({ level, load: (_: string, target) => engine.read(target.url, target) })
  const [strongRequest = 0] = await medians(
    5,
    thrice(() => engine.read(farUrl, linearizable))
  )
  const [gatedRequest = 0] = await medians(100, thrice(gated))
  const [cachedRequest = 0] = await medians(
    10_000,
    thrice(() => cache.get("value"))
  )
  // A process optimises this code during its first few thousand reads, which are slower.
  await medians(4000, plain, gated)
  const [plainRead = 0, gatedRead = 0] = await medians(2000, plain, gated)
  const [plainBatch = 0, gatedBatch = 0] = await medians(30, inBatch(plain), inBatch(gated))
  return {
    strongRequest,
    gatedRequest,
    cachedRequest,
    plainRead,
    gatedRead,
    plainReadInBatch: plainBatch / batchSize,
    gatedReadInBatch: gatedBatch / batchSize
  }
}
