/** One read of a host, at a random shard and level. */
import { type RunningShards, ShardReadFailed } from "@coterie/rebalancer/runShards"
import type { Level, ProcessReport } from "@coterie/tools-simulator/promises/shards/History"

import type { Draw } from "../harness/randomNumbers.ts"
import type { CopyAnswer } from "./ledgerState.ts"
import type { HostSettings } from "./protocol.ts"

/** What a host lends to its reads. */
export interface ReadContext {
  readonly read: RunningShards<never, never, never, string, CopyAnswer>["read"]
  readonly settings: HostSettings
  readonly draw: Draw
  readonly record: (report: ProcessReport) => void
  /** By shard, the position of the latest write that was acknowledged to this process. */
  readonly written: ReadonlyMap<number, number>
}

/** Copies catch up every 250 ms. The bounds lie below that, near it, and within the length of a fault. */
const levels: readonly [Level, ...ReadonlyArray<Level>] = [
  "strong",
  "bounded_staleness:0.1",
  "bounded_staleness:0.3",
  "bounded_staleness:1.5",
  "eventual",
  "eventual"
]

/** Reads, and records how the read began and ended. */
export const readAtRandom = async ({ draw, read, record, settings, written }: ReadContext, id: string) => {
  const shard = draw.below(settings.keys.length)
  const level = draw.pick(levels)
  const after = draw.below(3) === 0 ? written.get(shard) : undefined
  const timeout = draw.pick([200, 1000, 4000])
  record({ _tag: "Asked", id, shard, level, after, limitMillis: timeout })
  try {
    const { age, answer, position, servedBy } = await read(settings.keys[shard] ?? "", id, {
      level,
      after,
      timeout
    })
    const isIntact = answer.id === id && answer.shard === shard && !answer.isClosed
    const isRemote = servedBy !== settings.meeting.self
    record({ _tag: "Read", id, seen: answer.length, position, age, servedBy, isRemote, isIntact })
  } catch (error) {
    const code = error instanceof ShardReadFailed ? error.code : "notShardReadFailed"
    record({ _tag: "ReadFailed", id, code, detail: String(error) })
  }
}
